chapter: Containers
title: The same 18, as Deployments
cluster: simulated
text: |
  A Deployment is a standing order: keep so many pods of this image running, anywhere. Kubernetes picks the nodes, and
  replaces every pod that goes. Each pod has an address of its own, so ports no longer clash, and a Service gives each
  application a name that stays. Pods now get their names by chance, so you pick them by a label, such as app=app-1-1.
  Delete a pod, and look for its successor, which is the youngest:

    kubectl get deployments
    kubectl delete pod -l app=app-1-1
    kubectl get pods -o wide

  These make a Deployment, change its number of pods (replicas), and move all pods off a node. Put a real name
  in the place of NAME or NODE:

    kubectl create deployment NAME --image=nginx
    kubectl scale deployment NAME --replicas=1
    kubectl drain NODE
task: node-{{m}} is due for repair. Empty it, and see to it that all 18 applications run on the other five.
afterwards: You named no port, and no node for any pod. You said what you want, and Kubernetes keeps it so.
choose: {m: ["2", "3", "4", "5", "6"], s: ["1", "2", "3"]}
setup:
  - each: &all {machine: ["1", "2", "3", "4", "5", "6"], slot: ["1", "2", "3"]}
    create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: app-{{machine}}-{{slot}}}
      spec:
        selector: {matchLabels: {app: app-{{machine}}-{{slot}}}}
        template:
          metadata: {labels: {app: app-{{machine}}-{{slot}}}}
          spec: {containers: [{name: app, image: nginx, resources: {requests: {cpu: 200m, memory: 256Mi}}}]}
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: app-{{machine}}-{{slot}}}
      spec: {selector: {app: app-{{machine}}-{{slot}}}, ports: [{port: 80}]}
goals:
  - {goal: runs, deployment: "app-{{machine}}-{{slot}}", each: *all}
  - goal: has
    object: "service/app-{{machine}}-{{slot}}"
    fields: {spec: {selector: {app: "app-{{machine}}-{{slot}}"}}}
    otherwise: "Service app-{{machine}}-{{slot}} no longer leads to the pods with the label app=app-{{machine}}-{{slot}}."
    each: *all
  - {goal: empty, node: "node-{{m}}"}
hints:
  - |
    Empty the node first. Then there should be 18 Deployments, each with 1/1 in the column READY:

      kubectl drain node-{{m}}
      kubectl get deployments
  - |
    Ask about the one that is different. "All is well" means only that it has what it asks for: does it ask for a pod?

      navarch why deployment app-{{m}}-{{s}}
faults:
  - name: missing
    later: [{delete: "deployment/app-{{m}}-{{s}}"}]
    symptom: There is no Deployment
    hint: Nobody has made a Deployment for app-{{m}}-{{s}}. Create one with the image nginx.
    solution: ["kubectl drain node-{{m}}", "kubectl create deployment app-{{m}}-{{s}} --image=nginx"]
  - name: scaled-to-zero
    later: [{patch: "deployment/app-{{m}}-{{s}}", merge: "spec: {replicas: 0}"}]
    symptom: asks for 0 pods
    hint: app-{{m}}-{{s}} asks for no pods, and gets what it asks for. Scale it to one.
    solution: ["kubectl drain node-{{m}}", "kubectl scale deployment app-{{m}}-{{s}} --replicas=1"]
  - name: tied-to-the-machine
    later:
      - patch: deployment/app-{{m}}-{{s}}
        merge: "spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname: node-{{m}}}}}}"
    symptom: still runs.*app-{{m}}-{{s}}
    hint: |
      app-{{m}}-{{s}} is still tied to node-{{m}}. Open it in your editor, and remove the two lines of its nodeSelector:

        kubectl edit deployment app-{{m}}-{{s}}
    solution:
      - kubectl drain node-{{m}}
      - kubectl patch deployment app-{{m}}-{{s}} -p '{"spec":{"template":{"spec":{"nodeSelector":null}}}}'
