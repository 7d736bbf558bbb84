# Kinds without checks of their own.
- ships: &ships
    apply:
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: ships.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {kind: Ship, plural: ships}
        versions:
          - {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
  argo: &argo {apply: {apiVersion: example.com/v1, kind: Ship, metadata: {name: argo}, spec: {oars: 50}}}

- name: a custom resource that is not ready
  steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Ready, status: "False", reason: Leak, message: water comes in}]}]]
  ask: ship/argo
  cause: "Ship argo is not Ready: Leak: water comes in."
  remedy: kubectl describe ship.example.com/argo -n $ns
- name: who may not read events is not told of them
  steps: [*ships, *argo, event: [ship/argo, Mutiny, the crew is gone]]
  rights: [{apiGroups: [example.com], resources: [ships], verbs: [get]}]
  ask: ship/argo
  finds: [unknown*events is forbidden]
  hides: [Mutiny]

- name: a custom resource that is ready
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Ready, status: "True"}]}]
  ask: ship/argo
  finds: ['Ship argo is Ready']

- name: a custom resource without a status
  steps:
    - *ships
    - *argo
  ask: ship/argo
  finds: ['no controller has taken it on']
  hides: [all is well]

- name: the condition that says more comes before Ready
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Ready, status: "False"}, {type: SailsReady, status: "False", message: torn}]}]
  ask: ship/argo
  cause: 'Ship argo is not SailsReady: torn.'
  remedy: kubectl describe ship.example.com/argo -n $ns

- name: a condition that should be false
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Degraded, status: "True", reason: OneMast}]}]
  ask: ship/argo
  cause: 'Ship argo reports Degraded: OneMast.'
  remedy: kubectl describe ship.example.com/argo -n $ns

- name: conditions that are false, as they should be
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Degraded, status: "False"}, {type: Reconciling, status: "False"}]}]
  ask: ship/argo
  finds: ['none of the usual words']

- name: a custom resource that is being made
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Ready, status: "False", reason: Creating}]}]
  ask: ship/argo
  result: waiting
  cause: 'Ship argo is not Ready yet: Creating.'
  remedy: kubectl get ship.example.com/argo -n $ns --watch

- name: a condition that is unknown
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Ready, status: Unknown}]}]
  ask: ship/argo
  result: waiting
  cause: Ship argo is not Ready yet.
  remedy: kubectl get ship.example.com/argo -n $ns --watch

- name: a phase of failure
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {phase: Failed, message: it sank}]
  ask: ship/argo
  cause: 'Ship argo is in phase Failed: it sank.'
  remedy: kubectl describe ship.example.com/argo -n $ns

- name: a phase of waiting
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {phase: Pending}]
  ask: ship/argo
  result: waiting
  cause: Ship argo is in phase Pending.
  remedy: kubectl get ship.example.com/argo -n $ns --watch

- name: a change that its controller has not seen
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {observedGeneration: 1}]
    - patch: [ship/argo, {spec: {oars: 2}}]
  ask: ship/argo
  result: waiting
  cause: Ship argo was changed, and its controller has not caught up yet.
  remedy: kubectl get ship.example.com/argo -n $ns --watch

- name: a warning
  steps:
    - *ships
    - *argo
    - event: [ship/argo, Mutiny, the crew is gone]
  ask: ship/argo
  cause: 'Ship argo has a warning: Mutiny: the crew is gone.'
  remedy: kubectl describe ship.example.com/argo -n $ns

- name: an old warning
  steps:
    - *ships
    - *argo
    - event: [ship/argo, Mutiny, the crew is gone]
  ask: ship/argo
  later: 3000
  hides: [Mutiny]

- name: a warning of what is ready now
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [{type: Ready, status: "True"}]}]
    - event: [ship/argo, Mutiny, the crew is gone]
  ask: ship/argo
  finds: ['Mutiny']

- name: a status of any shape
  steps:
    - *ships
    - *argo
    - status: [ship/argo, {conditions: [7, {type: [a]}, {status: {}}], phase: {a: b}, observedGeneration: x}]
  ask: ship/argo
  finds: ['none of the usual words']

- name: a finalizer at work
  steps:
    - apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: kept, finalizers: [example.com/keep]}}
    - delete: configmap/kept
  ask: configmap/kept
  result: waiting
  cause: ConfigMap kept is being deleted, and waits for its finalizer example.com/keep.
  remedy: kubectl wait configmap/kept -n $ns --for=delete

- name: a finalizer that nobody removes
  steps:
    - apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: kept, finalizers: [example.com/keep]}}
    - delete: configmap/kept
  ask: configmap/kept
  later: 300
  cause: ConfigMap kept was deleted, but stays until a controller removes its finalizer example.com/keep.
  remedy: kubectl patch configmap/kept -n $ns --type=json -p *finalizers/0*

# Statuses in the forms that operators write.
- {name: a message that is no text, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Ready, status: "False", message: {leak: true}}]}]], ask: ship/argo,
   cause: 'Ship argo is not Ready: {"leak":true}.', remedy: "*"}
- {name: a bad word that is denied, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: NoError, status: "True"}, {type: NotReady, status: "False"}]}]], ask: ship/argo}
- {name: what is ready need not know everything, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Ready, status: "True"}, {type: CrewHealthy, status: Unknown}]}]], ask: ship/argo}
- {name: an error without a status, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: ChartError, message: no such sea}]}]], ask: ship/argo,
   cause: "Ship argo reports ChartError: no such sea.", remedy: "*"}
- {name: a health in place of conditions, steps: [*ships, *argo, status: [ship/argo, {health: {status: Degraded}}]], ask: ship/argo, cause: Ship argo is Degraded., remedy: "*"}
- {name: a warning of what is healthy now, steps: [*ships, *argo, status: [ship/argo, {health: {status: Healthy}}], event: [ship/argo, Mutiny, over]], ask: ship/argo, finds: [Mutiny]}
- {name: a phase in small letters, steps: [*ships, *argo, status: [ship/argo, {phase: failed, error: it sank}]], ask: ship/argo, cause: "*failed: it sank.", remedy: "*"}
- {name: a dependency is waited for, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Ready, status: "False", reason: DependencyNotReady}]}]], ask: ship/argo,
   result: waiting, cause: "*not Ready yet*", remedy: "*"}
- {name: what is suspended has an old status, steps: [*ships, *argo, status: [ship/argo, {phase: Failed}], patch: [ship/argo, {spec: {suspend: true}}]], ask: ship/argo,
   result: waiting, cause: Ship argo is suspended., remedy: "*", mends: {cause: "*Failed.", remedy: "*"}}
- {name: a state in place of a phase, steps: [*ships, *argo, status: [ship/argo, {state: ConfigError, message: no keel}]], ask: ship/argo,
   cause: "Ship argo is in state ConfigError: no keel.", remedy: "*"}
- {name: a health that is a colour, steps: [*ships, *argo, status: [ship/argo, {phase: Ready, health: red}]], ask: ship/argo, cause: Ship argo has the health red., remedy: "*"}
- {name: any condition that is false for a failure, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Progressing, status: "False", reason: VoyageAborted}]}]], ask: ship/argo,
   cause: "Ship argo is not Progressing: VoyageAborted.", remedy: "*"}
- {name: a condition that is false for no failure, steps: [*ships, *argo, status: [ship/argo, {conditions: [{type: Leaking, status: "False", reason: NoError}]}]], ask: ship/argo}
- {name: a phase that is a sentence, steps: [*ships, *argo, status: [ship/argo, {phase: Setting sail, phaseReason: the first, conditions: [{type: Ready, status: "False", reason: NotReady}]}]], ask: ship/argo,
   result: waiting, cause: "Ship argo is not Ready yet: NotReady: Setting sail: the first.", remedy: "*"}
