chapter: Operating a cluster
title: Kinds of your own (custom resources)
cluster: simulated
text: |
  A CustomResourceDefinition teaches the API server a new kind of object: its names, its versions, and a schema of its
  fields. From then on kubectl, RBAC and watches work for it as they do for pods. The object itself does nothing. A
  program that watches such objects and acts on them is called an operator: cert-manager and Prometheus come that way.

  This cluster has been taught the kind Backup. There is no operator for it.

    kubectl get crd backups.learn.example -o yaml
    cat {{files}}/nightly.yaml
    kubectl apply -f {{files}}/nightly.yaml
task: The Backup nightly is right as it is, and the cluster refuses it. Repair the definition, and apply the file.
afterwards: "`kubectl get backups` and `kubectl explain backup.spec` work as for any other kind."
values: {served: "true", field: keepDays, most: "365"}
files:
  nightly.yaml: |
    apiVersion: learn.example/v1
    kind: Backup
    metadata:
      name: nightly
    spec:
      claim: notes
      keepDays: 30
setup:
  - create: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: backups.learn.example}
      spec:
        group: learn.example
        scope: Namespaced
        names: {kind: Backup, plural: backups}
        versions:
          - name: v1
            served: {{served}}
            storage: true
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  spec:
                    type: object
                    properties:
                      claim: {type: string}
                      {{field}}: {type: integer, maximum: {{most}}}
goals:
  - goal: has
    object: backup/nightly
    fields: {spec: {claim: notes, keepDays: 30}}
    otherwise: The Backup nightly does not have the claim notes and keepDays 30, as its file has.
hints:
  - |
    The refusal names the kind or the field. Look for that in the definition, below `versions`:

      kubectl apply -f {{files}}/nightly.yaml
      kubectl get crd backups.learn.example -o yaml
faults:
  - name: not-served
    values: {served: "false"}
    symptom: There is no backup nightly
    hint: Version v1 is not served. Change that with `kubectl edit crd backups.learn.example`, and apply again.
    solution:
      - kubectl patch crd backups.learn.example --type=json -p '[{"op":"replace","path":"/spec/versions/0/served","value":true}]'
      - kubectl apply -f {{files}}/nightly.yaml
  - name: unknown-field
    values: {field: keepdays}
    symptom: There is no backup nightly
    hint: The schema has keepdays, with a small d. Change it with `kubectl edit crd backups.learn.example`, and apply again.
    solution:
      - kubectl patch crd backups.learn.example --type=json -p '[{"op":"move","from":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/keepdays","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/keepDays"}]'
      - kubectl apply -f {{files}}/nightly.yaml
  - name: too-strict
    values: {most: "7"}
    symptom: There is no backup nightly
    hint: The schema allows 7 days at most. Raise it with `kubectl edit crd backups.learn.example`, and apply again.
    solution:
      - kubectl patch crd backups.learn.example --type=json -p '[{"op":"replace","path":"/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/keepDays/maximum","value":365}]'
      - kubectl apply -f {{files}}/nightly.yaml
