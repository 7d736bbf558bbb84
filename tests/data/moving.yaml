# Beside objects.yaml: what a kube-apiserver stores in a way of its own.
{apiVersion: v1, kind: Node, metadata: {name: kept}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: web, namespace: kept}}
---
{apiVersion: v1, kind: Event, metadata: {name: told, namespace: kept}, involvedObject: {namespace: kept}}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: old, namespace: kept}
spec: {replicas: 0, template: {metadata: {labels: {app: old}}, spec: {containers: [{name: c, image: nginx}]}}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: kept}}
---
{apiVersion: v1, kind: Pod, metadata: {name: one, namespace: kept}, spec: {containers: [{name: c, image: nginx}]}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nodes.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: nodes, kind: Knot}
  conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: "https://127.0.0.1:1"}}}
  versions:
  - &first
    name: v1
    served: true
    storage: true
    subresources: {status: {}}
    selectableFields: [{jsonPath: .rope}]
    additionalPrinterColumns: [{name: Rope, type: string, jsonPath: .rope}]
    schema: {openAPIV3Schema: {type: object, properties: {rope: {type: string}}}}
  - {<<: *first, name: v2, storage: false}
