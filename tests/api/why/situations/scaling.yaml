# Autoscalers and disruption budgets.
- hpa: &hpa {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}}
  scales: &scales {maxReplicas: 2, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}}
  up: &up {wait: [deployment/web, {status: {availableReplicas: 1}}]}
  budget: &budget {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}}
  web: &web {matchLabels: {app: web}}

- name: an autoscaler that is well
  steps:
    - make: [deployment/web, {container: {resources: {requests: {cpu: 100m}}}}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales}}
    # The controller says the same after the next round of metrics, which a test does not wait for.
    - wait: [hpa/web, {status: {conditions: [{type: ScalingActive}]}}]
    - status: [hpa/web, {desiredReplicas: 1, conditions: [{type: AbleToScale, status: "True"}, {type: ScalingActive, status: "True"}]}]
  ask: hpa/web
  finds: ['wants 1 of at most 2']

- name: an autoscaler without its Deployment
  steps:
    - apply: {<<: *hpa, spec: {<<: *scales}}
  ask: hpa/web
  cause: 'Autoscaler web has nothing to scale: there is no Deployment web.'
  remedy: kubectl get deployments -n $ns

- name: an autoscaler of a kind that is not there
  steps:
    - apply: {<<: *hpa, spec: {<<: *scales, scaleTargetRef: {apiVersion: apps/v1, kind: Deplyoment, name: web}}}
  ask: hpa/web
  cause: 'Autoscaler web has nothing to scale: there is no kind Deplyoment in apps/v1.'
  remedy: 'kubectl edit horizontalpodautoscaler/web -n $ns  # scaleTargetRef'

- name: an autoscaler of pods that request no CPU
  steps:
    - make: [deployment/web, {}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales}}
  ask: hpa/web
  cause: 'Autoscaler web cannot work out a percentage: container app requests no cpu.'
  remedy: kubectl set resources deployment/web -n $ns -c app --requests=cpu=100m

- name: an autoscaler of pods that request no memory
  steps:
    - make: [deployment/web, {container: {resources: {requests: {cpu: 100m}}}}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales, metrics: [{type: Resource, resource: {name: memory, target: {type: Utilization, averageUtilization: 50}}}]}}
  ask: hpa/web
  cause: 'Autoscaler web cannot work out a percentage: container app requests no memory.'
  remedy: kubectl set resources deployment/web -n $ns -c app --requests=memory=128Mi

- name: an autoscaler without an adapter for custom metrics
  steps:
    - make: [deployment/web, {}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales, metrics: [{type: Pods, pods: {metric: {name: rps}, target: {type: AverageValue, averageValue: "5"}}}]}}
  ask: hpa/web
  cause: 'Autoscaler web gets no metrics: nothing serves custom.metrics.k8s.io.'
  remedy: kubectl get apiservices

- name: an autoscaler without an adapter for external metrics
  steps:
    - make: [deployment/web, {}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales, metrics: [{type: External, external: {metric: {name: queue}, target: {type: Value, value: "5"}}}]}}
  ask: hpa/web
  cause: 'Autoscaler web gets no metrics: nothing serves external.metrics.k8s.io.'
  remedy: kubectl get apiservices

- name: an autoscaler of a Deployment scaled to 0
  steps:
    - make: [deployment/web, {spec: {replicas: 0}}]
    - apply: {<<: *hpa, spec: {<<: *scales}}
  ask: hpa/web
  result: waiting
  cause: Autoscaler web rests while its target is scaled to 0.
  remedy: kubectl scale deployment/web -n $ns --replicas=1

- name: an autoscaler at its maximum
  steps:
    - make: [deployment/web, {container: {resources: {requests: {cpu: 100m}}}, hollow: {memory: 1Gi}}]
    - *up
    - apply: {<<: *hpa, spec: {<<: *scales, maxReplicas: 1, metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 1Mi}}}]}}
    # The controller says the same after the next round of metrics, which a test does not wait for.
    - wait: [hpa/web, {status: {conditions: [{type: ScalingActive}]}}]
    - status: [hpa/web, {desiredReplicas: 1, conditions: [{type: AbleToScale, status: "True"}, {type: ScalingLimited, status: "True", reason: TooManyReplicas}]}]
  ask: hpa/web
  cause: Autoscaler web wants more pods than its maxReplicas of 1.
  remedy: kubectl patch horizontalpodautoscaler/web -n $ns -p '{"spec":{"maxReplicas":2}}'

- name: an autoscaler of pods that are starting
  steps:
    - make: [deployment/web, {container: {resources: {requests: {cpu: 100m}}}, pod: {nodeName: by-hand}}]
    - apply: {<<: *hpa, spec: {<<: *scales}}
  ask: hpa/web
  result: waiting
  cause: 'Autoscaler web is on its way: its pods have no metrics yet.'
  remedy: kubectl get horizontalpodautoscaler/web -n $ns --watch

- name: an autoscaler of a Deployment that is broken
  steps:
    - make: [deployment/web, {pod: {serviceAccountName: robot}}]
    - apply: {<<: *hpa, spec: {<<: *scales}}
  ask: hpa/web
  cause: 'Deployment web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: two autoscalers for the same pods
  steps:
    - make: deployment/web
    - *up
    - apply: {<<: *hpa, metadata: {name: first}, spec: *scales}
    - wait: [hpa/first, {status: {conditions: [{type: ScalingActive}]}}]
    - apply: {<<: *hpa, spec: *scales}
  ask: hpa/web
  cause: 'Autoscaler web does not scale: another autoscaler has the same pods.'
  remedy: kubectl get hpa -n $ns

- name: an autoscaler of a DaemonSet
  steps:
    - make: daemonset/web
    - apply: {<<: *hpa, spec: {<<: *scales, scaleTargetRef: {apiVersion: apps/v1, kind: DaemonSet, name: web}}}
  ask: hpa/web
  cause: 'Autoscaler web cannot scale: *'
  remedy: kubectl describe horizontalpodautoscaler/web -n $ns

- name: a budget with room
  steps:
    - make: [deployment/web, {spec: {replicas: 2}}]
    - apply: {<<: *budget, spec: {selector: *web, minAvailable: 1}}
  ask: pdb/web
  finds: ['allows 1 eviction now']

- name: a budget that wants all pods
  steps:
    - make: deployment/web
    - apply: {<<: *budget, spec: {selector: *web, minAvailable: 1}}
  ask: pdb/web
  cause: 'Budget web lets no pod be evicted, so a drain never ends: its minAvailable is 1, with 1 pod.'
  remedy: kubectl patch poddisruptionbudget/web -n $ns -p '{"spec":{"minAvailable":null,"maxUnavailable":1}}'

- name: a budget that spares none
  steps:
    - make: [deployment/web, {spec: {replicas: 2}}]
    - apply: {<<: *budget, spec: {selector: *web, maxUnavailable: 0}}
  ask: pdb/web
  cause: 'Budget web lets no pod be evicted, so a drain never ends: its maxUnavailable is 0, with 2 pods.'
  remedy: kubectl patch poddisruptionbudget/web -n $ns -p '{"spec":{"minAvailable":null,"maxUnavailable":1}}'

- name: a percentage that rounds up to all
  steps:
    - make: [deployment/web, {spec: {replicas: 2}}]
    - apply: {<<: *budget, spec: {selector: {matchExpressions: [{key: app, operator: In, values: [web, db]}]}, minAvailable: 60%}}
  ask: pdb/web
  cause: 'Budget web lets no pod be evicted, so a drain never ends: its minAvailable is 60%, with 2 pods.'
  remedy: kubectl patch poddisruptionbudget/web -n $ns -p '{"spec":{"minAvailable":null,"maxUnavailable":1}}'

- name: a budget for no pods
  steps:
    - apply: {<<: *budget, spec: {selector: *web, minAvailable: 1}}
  ask: pdb/web
  cause: 'Budget web protects nothing: no pod has the labels app=web.'
  remedy: kubectl get pods -n $ns --show-labels

- name: a budget of a Deployment scaled to 0
  steps:
    - make: [deployment/web, {spec: {replicas: 0}}]
    - apply: {<<: *budget, spec: {selector: *web, minAvailable: 1}}
  ask: pdb/web
  finds: ['no pods to protect']

- name: a budget without a selector
  steps:
    - apply: {<<: *budget, spec: {minAvailable: 1}}
  ask: pdb/web
  cause: 'Budget web protects nothing: it has no selector.'
  remedy: 'kubectl edit poddisruptionbudget/web -n $ns  # selector'

- name: a budget of pods that are starting
  steps:
    - make: [deployment/web, {spec: {replicas: 2}, pod: {nodeName: by-hand}}]
    - apply: {<<: *budget, spec: {selector: *web, maxUnavailable: 1}}
  ask: pdb/web
  result: waiting
  cause: 'Budget web lets no pod be evicted until more are ready: 0 of 2 are.'
  remedy: kubectl get poddisruptionbudget/web -n $ns --watch

- name: a budget of pods that are broken
  steps:
    - make: [deployment/web, {spec: {replicas: 2}, pod: {nodeSelector: {disk: ssd}}}]
    - apply: {<<: *budget, spec: {selector: *web, maxUnavailable: 1}}
  ask: pdb/web
  cause: No node takes pod web-*
  remedy: it would fit on node *

- name: a budget of pods without a controller
  steps:
    - make: pod/web
    - apply: {<<: *budget, spec: {selector: *web, maxUnavailable: 1}}
  ask: pdb/web
  cause: 'Budget web lets no pod be evicted: its pods have no controller that says how many there should be.'
  remedy: 'kubectl edit poddisruptionbudget/web -n $ns  # give minAvailable as a number'

- name: two budgets for one pod
  steps:
    - make: deployment/web
    - apply: {<<: *budget, spec: {selector: *web, maxUnavailable: 1}}
    - apply: {<<: *budget, metadata: {name: all}, spec: {selector: {}, maxUnavailable: 1}}
  ask: pdb/web
  cause: Budgets all and web have the same pods, and a pod with two cannot be evicted.
  remedy: kubectl delete poddisruptionbudget/web -n $ns

- name: a budget that wants all pods, which have no controller
  steps:
    - make: pod/web
    - apply: {<<: *budget, spec: {selector: *web, minAvailable: 1}}
  ask: pdb/web
  cause: '*its minAvailable is 1, with 1 pod.'
  remedy: kubectl patch poddisruptionbudget/web -n $ns -p '{"spec":{"minAvailable":0}}'
  finds: ['careful: a pod without a controller does not come back']
  mends: true
