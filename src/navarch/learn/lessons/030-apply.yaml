chapter: Inside a cluster
title: What happens on kubectl apply
cluster: real
text: |
  What you want is usually written in a file, a manifest, and sent with `kubectl apply`. Five parts then take turns.
  The API server, to which kubectl talks, checks it, and keeps it in a database (etcd). Two controllers, programs that
  make true what is written there, come next: one makes a ReplicaSet, which stands for one version of the Deployment,
  and the other makes its pods. The scheduler picks a node for each. The kubelet, Kubernetes' program on that node,
  starts the containers.

  No part calls another. Each watches the API server for work, and writes its result back there. Read a manifest, and
  follow it through the cluster, with the real times:

    cat {{files}}/hello.yaml
    navarch trace kubectl apply -f {{files}}/hello.yaml

  The first lines are the API server's checks: who you are, whether you may (RBAC), and the cluster's own rules
  (admission). The sandbox near the end is the room, with an address, that the containers of a pod share.

  Somebody has applied a second Deployment, web. A change that is stuck stops at one of these parts, and what is there
  tells you at which:

    kubectl get deployments,replicasets,pods -o wide
task: Find the part at which web is stuck, and get its pod running.
afterwards: No pod means a controller, no node means the scheduler, and anything later means the kubelet.
values: {account: default, cpu: 10m, image: nginx}
files:
  hello.yaml: |
    apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: hello
    spec:
      replicas: 1            # how many pods
      selector:
        matchLabels:
          app: hello         # the pods with this label are mine
      template:              # what each pod looks like
        metadata:
          labels:
            app: hello
        spec:
          containers:
            - name: nginx
              image: nginx
              imagePullPolicy: IfNotPresent
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            serviceAccountName: {{account}}
            containers: [{name: web, image: "{{image}}", imagePullPolicy: IfNotPresent, resources: {requests: {cpu: "{{cpu}}"}}}]
goals:
  - {goal: runs, deployment: web}
hints:
  - |
    Has web a pod? Has the pod a node? Parts that cannot go on leave a note, called an event:

      kubectl get events --field-selector type=Warning
  - |
    This follows the same way, and names the first thing that is wrong:

      navarch why deployment web
faults:
  - name: at-the-controller
    values: {account: website}
    symptom: is refused its pods
    hint: >-
      The ReplicaSet controller may not make the pod, which is to run as a service account (a user for programs) that
      is not there. Make the account, or name another with `kubectl set serviceaccount`.
    solution: [kubectl set serviceaccount deployment web default]
  - name: at-the-scheduler
    values: {cpu: "1000"}
    symptom: no node takes it
    hint: >-
      The scheduler finds no node with 1000 CPUs. Somebody meant 10m, a hundredth of one.
      `kubectl set resources` changes that.
    solution: [kubectl set resources deployment web --requests=cpu=10m]
  - name: at-the-kubelet
    values: {image: "NGINX"}
    symptom: InvalidImageName
    hint: The kubelet cannot read the image's name, which has to be in small letters. `kubectl set image` changes it.
    solution: [kubectl set image deployment/web web=nginx]
