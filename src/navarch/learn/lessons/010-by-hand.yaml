chapter: Containers
title: 18 applications on 6 machines, by hand
cluster: simulated
text: |
  A container is a program packed with all the files that it needs, so it runs alike on any machine. The package is
  called an image. Kubernetes runs containers on a group of machines, a cluster. It calls a machine a node, and wraps
  each container in a pod. You talk to it with the program kubectl. Type these two lines, which only look:

    kubectl get nodes
    kubectl get pods

  Somebody has placed 18 applications by hand, three on each node: app-1-2 is the second on node-1. Each has a port, the
  number at which it is reached on its node, and no two on one node can have the same. Each has a file that says so:

    cat {{files}}/app-1-2.yaml

  A pod cannot be moved or given another port. You delete it, and make it anew from its file. Try that. You can do no
  harm here:

    kubectl delete pod app-1-2
    kubectl create -f {{files}}/app-1-2.yaml
task: >-
  One of the 18 does not run: `kubectl get pods` shows it as Pending, which means waiting, or does not show it at all.
  Find it, and make it anew from its file.
afterwards: >-
  That was one application, and somebody had to choose a node and a port for each of the 18. Now think of a node that
  dies at night. The next lesson hands this work to Kubernetes.
choose: {m: ["2", "3", "4", "5", "6"], s: ["2", "3"]}
values:
  run: kubectl create -f {{files}}/app-{{m}}-{{s}}.yaml
setup:
  - each: &all {machine: ["1", "2", "3", "4", "5", "6"], slot: ["1", "2", "3"]}
    file: app-{{machine}}-{{slot}}.yaml
    create: |
      apiVersion: v1
      kind: Pod
      metadata:
        name: app-{{machine}}-{{slot}}
      spec:
        nodeSelector:
          kubernetes.io/hostname: node-{{machine}}    # its node
        containers:
          - name: app
            image: nginx                    # its program, a web server
            ports:
              - containerPort: 80
                hostPort: 800{{slot}}              # its port on that node
goals:
  - {goal: listens, pod: "app-{{machine}}-{{slot}}", each: *all}
hints:
  - |
    Every node should have three applications, all Running. Look for one that is Pending, or for a gap in the numbers:

      kubectl get pods
  - |
    `navarch why` says what holds a pod up; its first two lines are enough. If it finds no such pod, that is your answer, too.

      navarch why pod app-{{m}}-{{s}}
faults:
  - name: port-taken
    later:
      - delete: pod/app-{{m}}-{{s}}
        create: |
          apiVersion: v1
          kind: Pod
          metadata: {name: app-{{m}}-{{s}}}
          spec:
            nodeSelector: {kubernetes.io/hostname: node-{{m}}}
            containers: [{name: app, image: nginx, ports: [{containerPort: 80, hostPort: 8001}]}]
    symptom: no node takes it
    hint: app-{{m}}-{{s}} wants port 8001, which app-{{m}}-1 has. Delete it, and make it anew from its file.
    solution: ["kubectl delete pod app-{{m}}-{{s}}", "{{run}}"]
  - name: no-such-machine
    later:
      - delete: pod/app-{{m}}-{{s}}
        create: |
          apiVersion: v1
          kind: Pod
          metadata: {name: app-{{m}}-{{s}}}
          spec:
            nodeSelector: {kubernetes.io/hostname: node-7}
            containers: [{name: app, image: nginx, ports: [{containerPort: 80, hostPort: 800{{s}}}]}]
    symptom: no node takes it
    hint: app-{{m}}-{{s}} waits for node-7, and there are only six. Delete it, and make it anew from its file.
    solution: ["kubectl delete pod app-{{m}}-{{s}}", "{{run}}"]
  - name: gone
    later: [{delete: "pod/app-{{m}}-{{s}}"}]
    symptom: There is no pod
    hint: app-{{m}}-{{s}} was deleted, and nothing brings a lone pod back. Make it anew from its file.
    solution: ["{{run}}"]
