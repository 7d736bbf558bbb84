chapter: The way in, and data
title: HTTPS, and its certificate
cluster: real
text: |
  With HTTPS, also called TLS, the proxy shows each visitor a certificate. That says: this host name belongs to whoever
  has this key, until this day. An authority has signed it, and the visitor goes on only if name, day and authority are
  right. Certificate and key are kept in a Secret, which the Ingress names under `tls`.

  The lesson has an authority of its own, ca.crt, and curl is told to trust it. The proxy takes some seconds to start.

    kubectl describe ingress shop
    kubectl get secrets
    curl -sS --noproxy '*' -m 5 --cacert {{files}}/ca.crt --resolve {{namespace}}.test:443:$(kubectl get ingress shop -o jsonpath='{.status.loadBalancer.ingress[0].ip}') https://{{namespace}}.test/

  A good certificate and its key have just come, as the files tls.crt and tls.key. This makes a Secret of them, with a
  name of your choice for NAME:

    kubectl create secret tls NAME --cert={{files}}/tls.crt --key={{files}}/tls.key
task: Visitors do not get to https://{{namespace}}.test/. Find out why, and have the Ingress show a good certificate.
afterwards: >-
  Try the curl line again. Nobody renews certificates by hand for long: on the internet, the add-on cert-manager gets
  them from Let's Encrypt, and writes such Secrets. "Certificates" in docs/network/ingress.md has Navarch's own way.
certified: "{{namespace}}.test"
values: {secret: shop-tls, shown: "{{good_certificate}}"}
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop}
      spec:
        selector: {matchLabels: {app: shop}}
        template:
          metadata: {labels: {app: shop}}
          spec:
            containers:
              - name: shop
                image: nginx
                imagePullPolicy: IfNotPresent
                command: [sh, -c, "echo The shop is open >/usr/share/nginx/html/index.html; exec nginx -g 'daemon off;'"]
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: shop}, ports: [{port: 80}]}
      ---
      apiVersion: v1
      kind: Secret
      metadata: {name: {{secret}}}
      type: kubernetes.io/tls
      stringData: {{shown}}
      ---
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: shop}
      spec:
        ingressClassName: navarch
        tls: [{hosts: [{{namespace}}.test], secretName: shop-tls}]
        rules:
          - host: {{namespace}}.test
            http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}
goals:
  - {goal: runs, deployment: shop}
  - {goal: routes, host: "{{namespace}}.test", text: The shop is open}
  - {goal: secures, host: "{{namespace}}.test"}
hints:
  - |
    Read what curl says. If it cannot connect, or is cut off, the proxy may have no certificate at all. Is there the
    Secret that the Ingress names under TLS?

      kubectl describe ingress shop
      kubectl get secrets
  - |
    This reads the certificate for you. If its remedy names tls.crt and tls.key, first type `cd {{files}}`.

      navarch why ingress shop
faults:
  - name: no-secret
    values: {secret: shop-cert}
    symptom: names a Secret that is not there
    hint: The Ingress wants the Secret shop-tls, and there is only shop-cert. Make shop-tls of the two files.
    solution:
      - kubectl create secret tls shop-tls --cert={{files}}/tls.crt --key={{files}}/tls.key
  - name: expired
    values: {shown: "{{expired_certificate}}"}
    symptom: would refuse the certificate
    hint: The certificate has expired. Remove it with `kubectl delete secret shop-tls`, and make shop-tls of the two files.
    solution: &anew
      - kubectl delete secret shop-tls
      - kubectl create secret tls shop-tls --cert={{files}}/tls.crt --key={{files}}/tls.key
  - name: other-host
    values: {shown: "{{foreign_certificate}}"}
    symptom: would refuse the certificate
    hint: >-
      The certificate is for another host. Remove it with `kubectl delete secret shop-tls`, and make shop-tls of the two files.
    solution: *anew
