chapter: The way in, and data
title: "Ingress: one door for many applications"
cluster: real
text: |
  A Service's address works only inside the cluster. One of type NodePort also has a port on every node.
  One of type LoadBalancer gets an address outside the cluster, and in a cloud each of them costs money. For web
  traffic one is enough: a proxy behind it reads the host and path of each request, and picks a Service. An Ingress is
  a set of such rules, and its class says which proxy is to follow them.

  Navarch starts its proxy with the first Ingress, which takes some seconds. While there is one, the proxy also answers
  on this machine's own address. Ask it for the shop. The answer's first line has a number, and 200 means well:

    kubectl get ingress,services
    curl -sSi --noproxy '*' -m 5 -H 'Host: {{namespace}}.test' http://$(kubectl get ingress shop -o jsonpath='{.status.loadBalancer.ingress[0].ip}')/
task: Requests for the host {{namespace}}.test should reach the shop, and do not. Repair the Ingress.
afterwards: Try the curl line again. One more rule would lead another host, or a path, to another Service.
values: {host: "{{namespace}}.test", service: shop, port: "80"}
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
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: shop}
      spec:
        ingressClassName: navarch
        rules:
          - host: {{host}}
            http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: {{service}}, port: {number: {{port}}}}}}]}
goals:
  - {goal: runs, deployment: shop}
  - {goal: routes, host: "{{namespace}}.test", text: The shop is open}
hints:
  - |
    404 means that no rule matched. 500 or 503 means that one did, and led nowhere. Compare the rule with the Service:

      kubectl describe ingress shop
      kubectl get services
  - |
    This follows a request from the door to the pod:

      navarch why url http://{{namespace}}.test/
faults:
  - name: wrong-host
    values: {host: "{{namespace}}.example"}
    symptom: No Ingress has a rule
    hint: The rule's host ends in .example, and not in .test. Change it with `kubectl edit ingress shop`.
    solution:
      - kubectl patch ingress shop --type=json -p '[{"op":"replace","path":"/spec/rules/0/host","value":"{{namespace}}.test"}]'
  - name: wrong-service
    values: {service: store}
    symptom: a Service that is not there
    hint: The rule leads to a Service store, and ours is called shop. Change it with `kubectl edit ingress shop`.
    solution:
      - kubectl patch ingress shop --type=json -p '[{"op":"replace","path":"/spec/rules/0/http/paths/0/backend/service/name","value":"shop"}]'
  - name: wrong-port
    values: {port: "8080"}
    symptom: a port that Service shop does not have
    hint: The rule leads to port 8080, and the Service has 80. Change it with `kubectl edit ingress shop`.
    solution:
      - kubectl patch ingress shop --type=json -p '[{"op":"replace","path":"/spec/rules/0/http/paths/0/backend/service/port/number","value":80}]'
