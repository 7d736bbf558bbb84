chapter: Inside a cluster
title: How the scheduler picks a node
cluster: simulated
text: |
  The scheduler first strikes out the nodes that cannot take a pod, and then picks the best of the rest. A node is out
  if the pod requests more CPU or memory than other pods have left there, if it lacks a label that the pod asks for, if
  it is cordoned (closed for new pods), or if it has a taint, a mark that keeps off all pods that do not tolerate it.

  A pod for which no node is left stays Pending, and is tried again when something changes. Look around:

    kubectl get pods -o wide
    kubectl get nodes --show-labels
    kubectl describe node node-1
task: Deployment render needs six pods, and each fills most of a node. Get all six running.
afterwards: |
  In a cloud, a Pending pod is also the sign on which an autoscaler adds a node. This shows the scheduler at work:

    navarch trace kubectl run one-more --image=nginx
choose: {m: ["1", "2", "3", "4", "5", "6"]}
values: {spoiled: "{}"}
setup:
  - each: {machine: ["1", "2", "3", "4", "5", "6"]}
    patch: node/node-{{machine}}
    merge: "metadata: {labels: {disk: ssd}}"
  - patch: node/node-{{m}}
    merge: "{{spoiled}}"
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: render}
      spec:
        replicas: 6
        selector: {matchLabels: {app: render}}
        template:
          metadata: {labels: {app: render}}
          spec:
            nodeSelector: {disk: ssd}
            containers: [{name: render, image: nginx, resources: {requests: {cpu: 1500m}}}]
goals:
  - {goal: runs, deployment: render, pods: 6}
hints:
  - |
    One node has no pod. Compare its Labels, Taints and Unschedulable with those of another:

      kubectl describe node node-{{m}}
  - |
    The scheduler has a reason for each node:

      navarch why deployment render
faults:
  - name: cordoned
    values: {spoiled: "spec: {unschedulable: true}"}
    symptom: no node takes it
    hint: node-{{m}} was closed for a repair, and never opened again. `kubectl uncordon` opens it.
    solution: ["kubectl uncordon node-{{m}}"]
  - name: tainted
    values: {spoiled: "spec: {taints: [{key: repair, effect: NoSchedule}]}"}
    symptom: no node takes it
    hint: node-{{m}} has the taint repair. `kubectl taint node NODE KEY-`, with a minus at the end, removes one.
    solution: ["kubectl taint node node-{{m}} repair-"]
  - name: mislabelled
    values: {spoiled: "metadata: {labels: {disk: sdd}}"}
    symptom: no node takes it
    hint: The pods ask for disk=ssd, and the label of node-{{m}} is misspelt. `kubectl label --overwrite` corrects it.
    solution: ["kubectl label node node-{{m}} disk=ssd --overwrite"]
