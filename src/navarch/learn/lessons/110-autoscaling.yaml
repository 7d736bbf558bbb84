chapter: Operating a cluster
title: More pods when it gets busy
cluster: simulated
text: |
  A HorizontalPodAutoscaler sets the replicas of a Deployment for you. Every 15 seconds it compares the CPU that the pods
  use with what they request. If that is twice its target, it asks for twice the pods, up to its maximum.

  The load is simulated here: each pod of api reports 400m, four tenths of a CPU, however many there are. The first
  figures take up to a minute.

    kubectl top pods
    kubectl get hpa
    kubectl describe hpa api
task: Deployment api is busy, and stays at one pod. Let its autoscaler grow it to at least four.
afterwards: Watch it grow within a minute, with `kubectl get hpa --watch`. Ctrl-C ends that.
values: {resources: "{requests: {cpu: 200m}}", target: api, most: "5"}
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: api}
      spec:
        selector: {matchLabels: {app: api}}
        template:
          metadata: {labels: {app: api}, annotations: {navarch.hollow/cpu: 400m}}
          spec: {containers: [{name: api, image: nginx, resources: {{resources}}}]}
      ---
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: api}
      spec:
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{target}}}
        maxReplicas: {{most}}
        metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
goals:
  - {goal: runs, deployment: api}
  - {goal: scales, deployment: api, pods: 4}
hints:
  - |
    Look at the columns REFERENCE, TARGETS and MAXPODS, and then at the conditions:

      kubectl get hpa
      kubectl describe hpa api
  - |
    Ask what holds it back:

      navarch why hpa api
faults:
  - name: no-request
    values: {resources: "{}"}
    symptom: cannot work out a percentage
    hint: The target is half of what the pods request, and they request nothing. `kubectl set resources` changes that.
    solution: [kubectl set resources deployment api --requests=cpu=200m]
  - name: wrong-target
    values: {target: api-old}
    symptom: No autoscalers
    hint: The autoscaler looks after api-old, which is gone. Change scaleTargetRef with `kubectl edit hpa api`.
    solution:
      - kubectl patch hpa api -p '{"spec":{"scaleTargetRef":{"name":"api"}}}'
  - name: low-ceiling
    values: {most: "1"}
    symptom: stops at 1
    hint: The autoscaler may not go beyond one pod. Change maxReplicas with `kubectl edit hpa api`.
    solution:
      - kubectl patch hpa api -p '{"spec":{"maxReplicas":5}}'
