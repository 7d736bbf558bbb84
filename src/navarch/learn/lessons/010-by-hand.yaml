chapter: Containers
title: 18 applications on 6 machines, by hand
cluster: simulated
text: |
  A container is a program packed with all the files that it needs, so it runs alike on any machine. The package is
  called an image. Kubernetes calls a machine a node, and wraps each container in a pod. You talk to it with kubectl:

    kubectl get nodes
    kubectl get pods

  Somebody has placed 18 applications by hand, three on each node. Each has a port of its node, and no two on one node
  can have the same. app-2-3 is the third on node-2, at port 8003. This shows the whole plan:

    kubectl get pods -o custom-columns='NAME:.metadata.name,NODE:.spec.nodeSelector.*,PORT:..hostPort,STATUS:.status.phase'

  A pod cannot be moved or given another port. You delete it (`kubectl delete pod NAME`) and make it anew. Put your own
  NAME, NODE and PORT into this line:

    kubectl run NAME --image=nginx --overrides='{"spec":{"nodeSelector":{"kubernetes.io/hostname":"NODE"},"containers":[{"name":"app","image":"nginx","ports":[{"containerPort":80,"hostPort":PORT}]}]}}'
task: One of the 18 does not run. Find it, and bring it back with a port of its own.
afterwards: >-
  That was one application, and you had to know every node and port. Now think of a node that dies at night.
  The next lesson hands this work to Kubernetes.
choose: {m: ["1", "2", "3", "4", "5", "6"], s: ["2", "3"]}
values:
  run: >-
    kubectl run app-{{m}}-{{s}} --image=nginx --overrides='{"spec":{"nodeSelector":{"kubernetes.io/hostname":"node-{{m}}"},"containers":[{"name":"app","image":"nginx","ports":[{"containerPort":80,"hostPort":800{{s}}}]}]}}'
setup:
  - each: &all {machine: ["1", "2", "3", "4", "5", "6"], slot: ["1", "2", "3"]}
    create: |
      apiVersion: v1
      kind: Pod
      metadata: {name: app-{{machine}}-{{slot}}}
      spec:
        nodeSelector: {kubernetes.io/hostname: node-{{machine}}}
        containers: [{name: app, image: nginx, ports: [{containerPort: 80, hostPort: 800{{slot}}}]}]
goals:
  - {goal: listens, pod: "app-{{machine}}-{{slot}}", each: *all}
hints:
  - |
    Every node should have three applications, all Running. Look for one that is Pending, which means waiting, or for a gap:

      kubectl get pods
  - |
    `navarch why` says what holds a pod up. If it finds no such pod, that is your answer, too.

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
    hint: app-{{m}}-{{s}} wants port 8001, which app-{{m}}-1 has. Delete it, and run it on node-{{m}} with port 800{{s}}.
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
    hint: app-{{m}}-{{s}} waits for node-7, and there are only six. Delete it, and run it on node-{{m}} with port 800{{s}}.
    solution: ["kubectl delete pod app-{{m}}-{{s}}", "{{run}}"]
  - name: gone
    later: [{delete: "pod/app-{{m}}-{{s}}"}]
    symptom: There is no pod
    hint: app-{{m}}-{{s}} was deleted, and nothing brings a lone pod back. Run it on node-{{m}} with port 800{{s}}.
    solution: ["{{run}}"]
