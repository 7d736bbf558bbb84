# Where pods are, how they end, and their nodes.
- web: &web {make: [pod/web, {pod: {nodeName: by-hand}}]}
  node: &node {apply: {apiVersion: v1, kind: Node, metadata: {name: n-$ns}}}
  silent: &silent {status: [node/n-$ns, {conditions: [{type: Ready, status: Unknown, reason: NodeStatusUnknown}]}]}

- name: a pod that is well
  steps:
    - make: pod/web
  ask: pod/web
  finds: ['Pod $ns/web: all is well.', 'with the best score']

- name: a pod that its kubelet has not seen yet
  steps:
    - *web
  ask: pod/web
  result: waiting
  cause: 'Pod web is on its way: node by-hand is getting its images and making its containers.'
  remedy: kubectl get pod/web -n $ns --watch

- name: too much CPU
  steps:
    - make: [pod/web, {container: {resources: {requests: {cpu: "1000"}}}}]
  ask: pod/web
  cause: 'No node takes pod web: 0/3 nodes are available: *2 Insufficient cpu.'
  remedy: it would fit on node hollow-* if it requested 32 of cpu instead of 1000

- name: too much memory
  steps:
    - make: [pod/web, {container: {resources: {requests: {memory: 1Ti}}}}]
  ask: pod/web
  cause: 'No node takes pod web: *2 Insufficient memory.'
  remedy: it would fit on node * if it requested 64Gi of memory instead of 1024Gi

- name: a label that no node has
  steps:
    - make: [pod/web, {pod: {nodeSelector: {disk: ssd}}}]
  ask: pod/web
  cause: 'No node takes pod web: *didn''t match Pod''s node affinity/selector.'
  remedy: it would fit on node * if the node had the label disk=ssd
  finds: ['NodeAffinity']

- name: a device that no node has
  steps:
    - make: [pod/web, {container: {resources: {limits: {example.com/gpu: 1}}}}]
  ask: pod/web
  cause: 'No node takes pod web: *Insufficient example.com/gpu.'
  remedy: kubectl describe nodes

- name: who may not ask the scheduler gets its last word, and no names of nodes
  steps:
    - make: [pod/web, {pod: {nodeSelector: {disk: ssd}}}]
  ask: pod/web
  cause: 'No node takes pod web: *didn''t match Pod''s node affinity/selector.'
  remedy: kubectl describe nodes
  rights: [{apiGroups: [""], resources: [pods], verbs: [get]}]
  hides: [hollow]

- name: a scheduling gate
  steps:
    - make: [pod/web, {pod: {schedulingGates: [{name: example.com/queue}]}}]
  ask: pod/web
  result: waiting
  cause: 'Pod web is held back by scheduling gates: example.com/queue.'
  remedy: kubectl patch pod/web -n $ns --type=merge -p '{"spec":{"schedulingGates":null}}'

- name: another scheduler has not tried yet
  steps:
    - make: [pod/web, {pod: {schedulerName: cool}}]
  ask: pod/web
  result: waiting
  cause: 'Pod web is on its way: the scheduler cool has not tried it yet.'
  remedy: kubectl get pod/web -n $ns --watch

- name: another scheduler does not run
  steps:
    - make: [pod/web, {pod: {schedulerName: cool}}]
  ask: pod/web
  later: 60
  cause: 'Pod web is on no node: the scheduler cool has never tried it.'
  remedy: start it, or take spec.schedulerName out

- name: another scheduler has refused
  steps:
    - make: [pod/web, {pod: {schedulerName: cool}}]
    - status: [pod/web, {conditions: [{type: PodScheduled, status: "False", message: "0/2 nodes are available: 2 node(s) were too hot."}]}]
  ask: pod/web
  cause: 'No node takes pod web: 0/2 nodes are available: 2 node(s) were too hot.'
  remedy: kubectl describe nodes

- name: a pod that waits for its claims is not broken
  steps:
    - make: [pod/web, {pod: {schedulerName: cool}}]
    - status: [pod/web, {conditions: [{type: PodScheduled, status: "False", message: "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims."}]}]
  ask: pod/web
  result: waiting
  cause: Pod web gets a node once its claims have their volumes.
  remedy: kubectl get pod/web -n $ns --watch

- name: room is being made by preemption
  steps:
    - make: [pod/web, {pod: {schedulerName: cool}}]
    - status: [pod/web, {nominatedNodeName: hollow-0}]
  ask: pod/web
  result: waiting
  cause: Pod web is on its way to node hollow-0, where room is being made.
  remedy: kubectl get pod/web -n $ns --watch

- name: a claim that is not there
  steps:
    - make: [pod/web, {pod: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}]
  ask: pod/web
  cause: 'Pod web cannot start: there is no claim data in namespace $ns.'
  remedy: 'kubectl get pvc -n $ns  # make it, or correct claimName'

- name: a readiness gate that is closed
  steps:
    - make: [pod/web, {pod: {readinessGates: [{conditionType: example.com/registered}]}}]
  ask: pod/web
  result: waiting
  cause: Pod web is not ready until a controller opens its readiness gate example.com/registered.
  remedy: kubectl describe pod/web -n $ns

- name: evicted for the memory of its node
  steps:
    - *web
    - status: [pod/web, {phase: Failed, reason: Evicted, message: "The node was low on resource: memory. "}]
  ask: pod/web
  cause: 'Pod web was evicted from node by-hand: The node was low on resource: memory.'
  remedy: kubectl describe node/by-hand

- name: evicted for its own use of the disk
  steps:
    - *web
    - status: [pod/web, {phase: Failed, reason: Evicted, message: Pod ephemeral local storage usage exceeds the total limit of containers 1Mi.}]
  ask: pod/web
  cause: 'Pod web was evicted from node by-hand: Pod ephemeral local storage usage exceeds the total limit of containers 1Mi.'
  remedy: kubectl describe pod/web -n $ns

- name: past its deadline
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, activeDeadlineSeconds: 5}}]
    - status: [pod/web, {phase: Failed, reason: DeadlineExceeded}]
  ask: pod/web
  cause: Pod web was stopped after its activeDeadlineSeconds of 5.
  remedy: kubectl logs web -n $ns

- name: refused by the kubelet
  steps:
    - *web
    - status: [pod/web, {phase: Failed, reason: OutOfcpu, message: "Pod was rejected: Node didn't have enough resource: cpu"}]
  ask: pod/web
  cause: 'Node by-hand refused pod web (OutOfcpu): Node didn''t have enough resource: cpu.'
  remedy: kubectl describe node/by-hand

- name: stopped for a shutdown
  steps:
    - *web
    - status: [pod/web, {phase: Failed, reason: Terminated, message: Pod was terminated in response to imminent node shutdown.}]
  ask: pod/web
  cause: 'Pod web was stopped (Terminated): Pod was terminated in response to imminent node shutdown.'
  remedy: kubectl describe pod/web -n $ns

- name: preempted
  steps:
    - *web
    - status: [pod/web, {phase: Failed, conditions: [{type: DisruptionTarget, status: "True", reason: PreemptionByScheduler, message: for a higher priority}]}]
  ask: pod/web
  cause: 'Pod web was stopped (PreemptionByScheduler): for a higher priority.'
  remedy: kubectl describe pod/web -n $ns

- name: failed without a word
  steps:
    - *web
    - status: [pod/web, {phase: Failed}]
  ask: pod/web
  cause: Pod web has failed, and does not say why.
  remedy: kubectl describe pod/web -n $ns

- name: terminating within its grace period
  steps:
    - *web
    - delete: pod/web
  ask: pod/web
  result: waiting
  cause: Pod web is being deleted, and its containers have up to 30 s to stop.
  remedy: kubectl wait pod/web -n $ns --for=delete

- name: terminating long after its grace period
  steps:
    - *web
    - delete: pod/web
  ask: pod/web
  later: 300
  cause: 'Pod web stays Terminating: node by-hand has not stopped it within its grace period.'
  remedy: kubectl describe pod/web -n $ns

- name: terminating on a silent node
  steps:
    - *node
    - *silent
    - make: [pod/web, {pod: {nodeName: n-$ns}}]
    - delete: pod/web
  ask: pod/web
  cause: 'Pod web stays Terminating: its node n-$ns is not there to say that it has stopped.'
  remedy: kubectl delete pod/web -n $ns --force

- name: terminating, and held by a finalizer
  steps:
    - make: [pod/web, {metadata: {finalizers: [example.com/keep]}}]
    - delete: pod/web
  ask: pod/web
  later: 300
  cause: Pod web was deleted, but stays until a controller removes its finalizer example.com/keep.
  remedy: kubectl patch pod/web -n $ns --type=json -p '[{"op":"remove","path":"/metadata/finalizers/0"}]'

- name: on a node that is gone
  steps:
    - make: [pod/web, {pod: {nodeName: gone}}]
  ask: pod/web
  cause: Pod web is on node gone, and there is no such node.
  remedy: kubectl get nodes

- name: its template names a node that is not there
  steps:
    - make: [deployment/web, {pod: {nodeName: minikube}}]
  ask: deployment/web
  cause: Pod web-* is on node minikube, and there is no such node.
  remedy: 'kubectl edit deployment/web -n $ns  # nodeName'

- name: its template no longer names the node that is not there
  steps:
    - make: [replicaset/web, {pod: {nodeName: minikube}}]
    - wait: [pod/web-*, {spec: {nodeName: minikube}}]
    - patch: [replicaset/web, {spec: {template: {spec: {nodeName: null}}}}]
  ask: replicaset/web
  cause: Pod web-* is on node minikube, and there is no such node.
  remedy: kubectl delete pod/web-* -n $ns --force

- name: on a silent node
  steps:
    - *node
    - *silent
    - make: [pod/web, {pod: {nodeName: n-$ns}}]
  ask: pod/web
  cause: 'Node n-$ns has stopped reporting: its machine is off, cut off, or its kubelet does not run.'
  remedy: 'navarch status  # on the machine of node n-$ns'

- name: a node that is well
  ask: node/hollow-0
  finds: ['node hollow-0 is ready']

- name: a node with a taint is well
  ask: node/by-hand
  finds: ['takes only pods that tolerate by-hand:NoSchedule']

- name: a node that has just been made
  steps:
    - *node
  ask: node/n-$ns
  result: waiting
  cause: 'Node n-$ns is on its way: its kubelet has not reported yet.'
  remedy: kubectl get node/n-$ns --watch

- name: a silent node
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: Unknown}]}]
  ask: node/n-$ns
  cause: 'Node n-$ns has stopped reporting: its machine is off, cut off, or its kubelet does not run.'
  remedy: 'navarch status  # on the machine of node n-$ns'

- name: a node that never reported
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: Unknown, reason: NodeStatusNeverUpdated}]}]
  ask: node/n-$ns
  cause: 'Node n-$ns has never reported: *'
  remedy: 'navarch status  # on the machine of node n-$ns'

- name: a node without its runtime
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "False", message: container runtime is down}]}]
  ask: node/n-$ns
  cause: 'Node n-$ns is not ready: container runtime is down.'
  remedy: kubectl describe node/n-$ns

- name: a node short of memory
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}, {type: MemoryPressure, status: "True"}]}]
  ask: node/n-$ns
  cause: Node n-$ns is short of memory, so it evicts pods and turns new ones away.
  remedy: kubectl top pods -A --sort-by=memory

- name: a node short of disk
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}, {type: DiskPressure, status: "True"}]}]
  ask: node/n-$ns
  cause: Node n-$ns is short of disk space, so *
  remedy: 'df -h  # on the node; then free some space'

- name: a node short of process ids
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}, {type: PIDPressure, status: "True"}]}]
  ask: node/n-$ns
  cause: Node n-$ns is short of process ids, so *
  remedy: ps -eLf *

- name: a node without a network
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}, {type: NetworkUnavailable, status: "True", message: no route was made}]}]
  ask: node/n-$ns
  cause: 'Node n-$ns has no pod network: no route was made.'
  remedy: kubectl describe node/n-$ns

- name: a problem detector's finding
  steps:
    - *node
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}, {type: KernelDeadlock, status: "True", message: a task hangs}]}]
  ask: node/n-$ns
  cause: 'Node n-$ns reports KernelDeadlock: a task hangs.'
  remedy: kubectl describe node/n-$ns

- name: a cordoned node
  steps:
    - apply: {apiVersion: v1, kind: Node, metadata: {name: n-$ns}, spec: {unschedulable: true}}
    - status: [node/n-$ns, {conditions: [{type: Ready, status: "True"}]}]
  ask: node/n-$ns
  result: waiting
  cause: Node n-$ns is cordoned, so it gets no new pods.
  remedy: kubectl uncordon n-$ns

- name: cpu without its unit
  steps:
    - make: [deployment/web, {container: {resources: {requests: {cpu: "500"}}}}]
  ask: deployment/web
  cause: 'No node takes pod web-*; it requests 500 whole CPUs, where 500m was probably meant.'
  remedy: 'kubectl edit deployment/web -n $ns  # cpu to 500m'

- name: a node's label in other capitals
  steps:
    - make: [deployment/web, {pod: {nodeSelector: {kubernetes.io/os: Linux}}}]
  ask: deployment/web
  cause: 'No node takes pod web-*; it asks for kubernetes.io/os=Linux, and a node has kubernetes.io/os=linux.'
  remedy: 'kubectl edit deployment/web -n $ns  # nodeSelector'

- name: a typo in the name of a claim
  steps:
    - claim: data
    - make: [pod/web, {pod: {volumes: [{name: v, persistentVolumeClaim: {claimName: date}}]}}]
  ask: pod/web
  cause: '*there is no claim date in namespace $ns.'
  remedy: '*'
  finds: ['did you mean claim data?']
