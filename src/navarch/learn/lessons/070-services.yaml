chapter: Running applications
title: Services and their names
cluster: real
text: |
  Pods come and go, and their addresses with them. A Service is one address that stays. It passes each connection to a
  ready pod whose labels match its selector, from its own `port` to the pod's `targetPort`. The cluster's directory of names, DNS, knows it by
  name: shop from within this namespace, and shop.{{namespace}} from any other.

  A visitor asks for the shop every two seconds, and writes down what it gets. You can ask from its pod, too:

    kubectl logs deployment/visitor --tail=3
    kubectl exec deployment/visitor -- wget -qO- -T 2 http://shop
    kubectl describe service shop
    kubectl get pods --show-labels
task: The visitor does not get to the shop. Make it get there, through the Service shop.
afterwards: Name, selector, port. Nearly every Service that fails has one of these three wrong.
values: {selected: shop, target: "80", url: "http://shop"}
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
                ports: [{containerPort: 80}]
                command: [sh, -c, "echo The shop is open >/usr/share/nginx/html/index.html; exec nginx -g 'daemon off;'"]
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: shop}
      spec: {selector: {app: {{selected}}}, ports: [{port: 80, targetPort: {{target}}}]}
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: visitor}
      spec:
        selector: {matchLabels: {app: visitor}}
        template:
          metadata: {labels: {app: visitor}}
          spec:
            terminationGracePeriodSeconds: 1
            containers:
              - name: visitor
                image: busybox
                imagePullPolicy: IfNotPresent
                env: [{name: URL, value: "{{url}}"}]
                command: [sh, -c, 'while true; do wget -qO- -T 2 "$URL" && touch /tmp/served || rm -f /tmp/served; sleep 2; done']
                readinessProbe: {exec: {command: [test, -e, /tmp/served]}, periodSeconds: 1}
goals:
  - {goal: runs, deployment: shop}
  - {goal: answers, service: shop, text: The shop is open}
  - {goal: runs, deployment: visitor}
  - goal: has
    object: Deployment/visitor
    fields: {spec: {template: {spec: {containers: [{readinessProbe: {}}]}}}}
    otherwise: The visitor has lost its readiness probe, by which it tells that it was served.
hints:
  - |
    "bad address" in the log means that the name is wrong. Otherwise look at Endpoints: has it the pod, at port 80?

      kubectl logs deployment/visitor --tail=3
      kubectl describe service shop
  - |
    This follows the Service to its pods. If all is well there, the fault is the visitor's.

      navarch why service shop
faults:
  - name: wrong-selector
    values: {selected: store}
    symptom: Service shop does not answer
    hint: The Service selects app=store, and the pods have app=shop. `kubectl set selector` changes it.
    solution: [kubectl set selector service shop app=shop]
  - name: wrong-port
    values: {target: "8080"}
    symptom: Service shop does not answer
    hint: The Service sends to port 8080, and nginx listens on 80. Change targetPort with `kubectl edit service shop`.
    solution:
      - kubectl patch service shop -p '{"spec":{"ports":[{"port":80,"targetPort":80}]}}'
  - name: wrong-name
    values: {url: "http://shop.{{namespace}}-old.svc.cluster.local"}
    symptom: visitor.* runs, but is not ready
    hint: The visitor's variable URL names a shop in another namespace. `kubectl set env` changes it.
    solution: ["kubectl set env deployment/visitor URL=http://shop"]
