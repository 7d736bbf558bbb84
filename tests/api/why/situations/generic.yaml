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
  remedy: kubectl describe ship/argo -n $ns
- name: who may not read events is not told of them
  steps: [*ships, *argo, event: [ship/argo, Mutiny, the crew is gone]]
  rights: [{apiGroups: [example.com], resources: [ships], verbs: [get]}]
  ask: ship/argo
  finds: [unknown*events is forbidden]
  hides: [Mutiny]
