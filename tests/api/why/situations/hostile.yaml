# A remedy is pasted into an administrator's shell, and who may write objects and events in a namespace chooses the words in it.

- name: an event names a ConfigMap that is a command
  steps:
    - &web {make: [pod/web, {pod: {nodeName: by-hand}}]}
    - &creating {container: [pod/web, {state: {waiting: {reason: ContainerCreating}}}]}
    - event: [pod/web, FailedMount, 'configmap "a;reboot #" not found']
  ask: pod/web
  cause: 'Pod web cannot start: ConfigMap * not found.'
  remedy: kubectl create configmap NAME -n $ns --from-literal=KEY=VALUE

- name: an event names a key that ends the quotes, and a ConfigMap that is a command
  steps:
    - *web
    - *creating
    - event: [pod/web, FailedMount, "couldn't find key ';reboot;' in ConfigMap a/`reboot`"]
  ask: pod/web
  cause: 'Pod web cannot start: *'
  remedy: kubectl patch configmap/NAME -n $ns -p '{"data":{"KEY":"VALUE"}}'

- name: an event names a service account that sends the administrator's token elsewhere
  steps:
    - make: [job/once, {spec: {managedBy: a.example/nobody}}]
    - event: [job/once, FailedCreate, 'serviceaccount "a --server=https://elsewhere.example" not found']
  ask: job/once
  cause: Job once cannot make its pods*elsewhere*
  remedy: kubectl create serviceaccount NAME -n $ns

- name: an owner's name is a command
  steps:
    - make:
        - pod/web
        - pod: {nodeName: by-hand}
          metadata: {ownerReferences: [{apiVersion: a.example/v1, kind: StatefulSet, name: $(reboot), uid: a, controller: true}]}
    - container: [pod/web, {state: {waiting: {reason: InvalidImageName}}}]
  ask: pod/web
  cause: '*is no valid name of an image.'
  remedy: kubectl set image statefulset/NAME -n $ns app=IMAGE

- name: an image's name is a command, and has a line that passes for a remedy
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {image: "a;reboot\n  remedy: reboot"}}]
    - container: [pod/web, {state: {waiting: {reason: ErrImageNeverPull}}}]
  ask: pod/web
  cause: '*is not on the node*'
  remedy: navarch image load IMAGE
  hides: ['\n']

- name: a role's name presses keys
  steps:
    - apply:
        apiVersion: rbac.authorization.k8s.io/v1
        kind: RoleBinding
        metadata: {name: jane}
        roleRef: {kind: Role, name: "a\x03reboot\r"}
        subjects: [{kind: User, name: jane}]
  ask: forbidden list pods --as jane
  remedy: kubectl create role NAME -n $ns --verb=list --resource=pods
  cause: '*which does not exist.'

- name: a time that no calendar has spoils nothing
  steps:
    - make: cronjob/late
    - status: [cronjob/late, {lastScheduleTime: "9999-12-31T23:59:59Z"}]
  ask: cronjob/late
  finds: [its next Job is due]

- name: a lost volume's name is a command
  steps:
    - apply:
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: data, annotations: {pv.kubernetes.io/bind-completed: "yes"}}
        spec: {volumeName: "a;reboot;", accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  ask: pvc/data
  cause: '*has lost its volume*'
  remedy: make volume NAME again*
