FROM busybox
ARG GREETING=Hello
ENV GREETING=$GREETING
COPY hello.sh /www/cgi-bin/index.cgi
RUN chmod 755 /www/cgi-bin/index.cgi
USER 65534
EXPOSE 8080
# httpd, as the first process, would not end at SIGTERM
STOPSIGNAL SIGKILL
CMD ["httpd", "-f", "-v", "-p", "8080", "-h", "/www"]
