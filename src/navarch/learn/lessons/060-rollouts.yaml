chapter: Running applications
title: Rolling out a new version
cluster: simulated
text: |
  A Deployment's template says what its pods look like. When you change that, it makes a new ReplicaSet, and moves over
  to it a few pods at a time. That is a rollout. It goes on only as new pods get ready. So a bad version gets stuck early, while the old pods go on serving.
  Old ReplicaSets are kept, and `kubectl rollout undo` returns to the last one.

    kubectl get deployments,replicasets,pods
    kubectl rollout history deployment/shop
    kubectl describe deployment shop
task: Version 2 of shop (the variable VERSION) was released an hour ago, and has not arrived. Get four pods of it running.
afterwards: The shop was open all the time. Try `kubectl rollout undo deployment/shop`, and look at the ReplicaSets.
values: {paused: "false", memory: 256Mi, selector: "null"}
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: shop, annotations: {kubernetes.io/change-cause: version 1}}
      spec:
        replicas: 4
        selector: {matchLabels: {app: shop}}
        template:
          metadata: {labels: {app: shop}}
          spec:
            containers: [{name: shop, image: nginx, env: [{name: VERSION, value: "1"}], resources: {requests: {memory: 256Mi}}}]
goals:
  - {goal: runs, deployment: shop, pods: 4}
  - goal: has
    object: Deployment/shop
    fields: {spec: {template: {spec: {containers: [{env: [{name: VERSION, value: "2"}]}]}}}}
    otherwise: Deployment shop is not at VERSION=2. Going back is good first aid, but version 2 is still to come.
hints:
  - |
    Is there a second ReplicaSet? If so, its pods have a problem. If not, the rollout has never begun.

      kubectl get replicasets,pods
  - |
    Ask what holds it up:

      navarch why deployment shop
faults:
  - name: too-big
    values: {memory: 256Gi}
    later: &release
      - patch: deployment/shop
        merge: |
          metadata: {annotations: {kubernetes.io/change-cause: version 2}}
          spec:
            paused: {{paused}}
            template:
              spec:
                nodeSelector: {{selector}}
                containers: [{name: shop, image: nginx, env: [{name: VERSION, value: "2"}], resources: {requests: {memory: {{memory}}}}}]
    symptom: no node takes it
    hint: Version 2 requests 256Gi of memory, where 256Mi was meant. `kubectl set resources` changes that.
    solution: [kubectl set resources deployment shop --requests=memory=256Mi]
  - name: paused
    values: {paused: "true"}
    later: *release
    symptom: it is paused
    hint: Somebody has paused the Deployment. `kubectl rollout resume` lets it go on.
    solution: [kubectl rollout resume deployment/shop]
  - name: for-other-nodes
    values: {selector: "{pool: staging}"}
    later: *release
    symptom: no node takes it
    hint: Version 2 came with a nodeSelector from another cluster. Remove it with `kubectl edit deployment shop`.
    solution:
      - kubectl patch deployment shop -p '{"spec":{"template":{"spec":{"nodeSelector":null}}}}'
