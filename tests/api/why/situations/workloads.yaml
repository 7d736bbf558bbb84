# Deployments, ReplicaSets, StatefulSets and DaemonSets.
- no-pods: &no-pods {apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {pods: "0"}}}}
  counted: &counted {wait: [quota/small, {status: {used: {pods: "0"}}}]}
  baseline: &baseline {patch: [namespace/$ns, {metadata: {labels: {pod-security.kubernetes.io/enforce: baseline}}}]}
  by-hand: &by-hand {pod: {nodeName: by-hand, tolerations: [{key: by-hand, operator: Exists}]}}
  crashes: &crashes {restartCount: 3, state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 1}}}
  no-image: &no-image {state: {waiting: {reason: ErrImagePull, message: not found}}}
  up: &up {wait: [deployment/web, {status: {availableReplicas: 1}}]}
  here: &here {matchLabels: {kubernetes.io/metadata.name: $ns}}
  new-pods: &new-pods [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]

- name: a deployment that is well
  steps:
    - make: deployment/web
  ask: deployment/web
  finds: ['pods are ready']

- name: a deployment whose pods are starting
  steps:
    - make: [deployment/web, *by-hand]
    - wait: [pod/web-*, {}]
  ask: deployment/web
  result: waiting
  cause: 'Deployment web is on its way: 0 of 1 pods are ready.'
  remedy: kubectl rollout status deployment/web -n $ns

- name: a deployment whose pod crashes
  steps:
    - make: [deployment/web, *by-hand]
    - container: [pod/web-*, *crashes]
  ask: deployment/web
  cause: Container app of pod web-* keeps crashing with exit code 1.
  remedy: kubectl logs web-* -n $ns -c app --previous

- name: a deployment without its image
  steps:
    - make: [deployment/web, *by-hand]
    - container: [pod/web-*, *no-image]
  ask: deployment/web
  cause: 'Container app of pod web-* cannot pull image app:1: the registry has no such name or tag.'
  remedy: kubectl set image deployment/web -n $ns app=IMAGE

- name: a deployment over its quota
  steps:
    - *no-pods
    - *counted
    - make: [deployment/web, {}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: quota small has no room (requested: pods=1, used: pods=0, limited: pods=0).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a deployment without its service account
  steps:
    - make: [deployment/web, {pod: {serviceAccountName: robot}}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: a replicaset that is well
  steps:
    - make: replicaset/web
  ask: replicaset/web
  finds: ['pods are ready']

- name: a replicaset whose pods are starting
  steps:
    - make: [replicaset/web, *by-hand]
    - wait: [pod/web-*, {}]
  ask: replicaset/web
  result: waiting
  cause: 'ReplicaSet web is on its way: 0 of 1 pods are ready.'
  remedy: kubectl get replicaset/web -n $ns --watch

- name: a replicaset whose pod crashes
  steps:
    - make: [replicaset/web, *by-hand]
    - container: [pod/web-*, *crashes]
  ask: replicaset/web
  cause: Container app of pod web-* keeps crashing with exit code 1.
  remedy: kubectl logs web-* -n $ns -c app --previous

- name: a replicaset without its image
  steps:
    - make: [replicaset/web, *by-hand]
    - container: [pod/web-*, *no-image]
  ask: replicaset/web
  cause: 'Container app of pod web-* cannot pull image app:1: the registry has no such name or tag.'
  remedy: 'change the image in the manifest, then: kubectl delete replicaset/web -n $ns && kubectl apply -f FILE'

- name: a replicaset over its quota
  steps:
    - *no-pods
    - *counted
    - make: [replicaset/web, {}]
  ask: replicaset/web
  cause: 'ReplicaSet web cannot make its pods: quota small has no room (requested: pods=1, used: pods=0, limited: pods=0).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a replicaset without its service account
  steps:
    - make: [replicaset/web, {pod: {serviceAccountName: robot}}]
  ask: replicaset/web
  cause: 'ReplicaSet web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: a statefulset that is well
  steps:
    - make: statefulset/web
  ask: statefulset/web
  finds: ['pods are ready']

- name: a statefulset whose pods are starting
  steps:
    - make: [statefulset/web, *by-hand]
    - wait: [pod/web-*, {}]
  ask: statefulset/web
  result: waiting
  cause: 'StatefulSet web is on its way: 0 of 1 pods are ready.'
  remedy: kubectl rollout status statefulset/web -n $ns

- name: a statefulset whose pod crashes
  steps:
    - make: [statefulset/web, *by-hand]
    - container: [pod/web-*, *crashes]
  ask: statefulset/web
  cause: Container app of pod web-* keeps crashing with exit code 1.
  remedy: kubectl logs web-* -n $ns -c app --previous

- name: a statefulset without its image
  steps:
    - make: [statefulset/web, *by-hand]
    - container: [pod/web-*, *no-image]
  ask: statefulset/web
  cause: 'Container app of pod web-* cannot pull image app:1: the registry has no such name or tag.'
  remedy: kubectl set image statefulset/web -n $ns app=IMAGE

- name: a statefulset over its quota
  steps:
    - *no-pods
    - *counted
    - make: [statefulset/web, {}]
  ask: statefulset/web
  cause: 'StatefulSet web cannot make its pods: quota small has no room (requested: pods=1, used: pods=0, limited: pods=0).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a statefulset without its service account
  steps:
    - make: [statefulset/web, {pod: {serviceAccountName: robot}}]
  ask: statefulset/web
  cause: 'StatefulSet web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: a daemonset that is well
  steps:
    - make: daemonset/web
  ask: daemonset/web
  finds: ['pods are ready']

- name: a daemonset whose pods are starting
  steps:
    - make: [daemonset/web, *by-hand]
    - wait: [pod/web-*, {}]
  ask: daemonset/web
  result: waiting
  cause: 'DaemonSet web is on its way: 0 of 1 pods are ready.'
  remedy: kubectl rollout status daemonset/web -n $ns

- name: a daemonset whose pod crashes
  steps:
    - make: [daemonset/web, *by-hand]
    - container: [pod/web-*, *crashes]
  ask: daemonset/web
  cause: Container app of pod web-* keeps crashing with exit code 1.
  remedy: kubectl logs web-* -n $ns -c app --previous

- name: a daemonset without its image
  steps:
    - make: [daemonset/web, *by-hand]
    - container: [pod/web-*, *no-image]
  ask: daemonset/web
  cause: 'Container app of pod web-* cannot pull image app:1: the registry has no such name or tag.'
  remedy: kubectl set image daemonset/web -n $ns app=IMAGE

- name: a daemonset over its quota
  steps:
    - *no-pods
    - *counted
    - make: [daemonset/web, {}]
  ask: daemonset/web
  cause: 'DaemonSet web cannot make its pods: quota small has no room (requested: pods=1, used: pods=0, limited: pods=0).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a daemonset without its service account
  steps:
    - make: [daemonset/web, {pod: {serviceAccountName: robot}}]
  ask: daemonset/web
  cause: 'DaemonSet web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: a privileged Deployment against PodSecurity
  steps:
    - *baseline
    - make: [deployment/web, {container: {securityContext: {privileged: true}}}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: namespace $ns enforces PodSecurity baseline:latest, which forbids privileged (*).'
  remedy: 'kubectl edit deployment/web -n $ns  # securityContext'

- name: a DaemonSet of the host network against PodSecurity
  steps:
    - *baseline
    - make: [daemonset/web, {pod: {hostNetwork: true}}]
  ask: daemonset/web
  cause: 'DaemonSet web cannot make its pods: namespace $ns enforces PodSecurity baseline:latest, which forbids host namespaces (hostNetwork=true).'
  remedy: 'kubectl edit daemonset/web -n $ns  # securityContext'

- name: a quota that wants requests
  steps:
    - apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {requests.cpu: "1"}}}
    - wait: [quota/small, {status: {used: {requests.cpu: "0"}}}]
    - make: [deployment/web, {}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: quota small wants each container to state requests.cpu*'
  remedy: 'kubectl edit deployment/web -n $ns  # resources'

- name: more than a LimitRange allows
  steps:
    - apply: {apiVersion: v1, kind: LimitRange, metadata: {name: l}, spec: {limits: [{type: Container, max: {memory: 1Gi}}]}}
    - make: [deployment/web, {container: {resources: {limits: {memory: 2Gi}}}}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: a LimitRange forbids it: maximum memory usage per Container is 1Gi, but limit is 2Gi.'
  remedy: kubectl describe limitrange -n $ns

- name: a PriorityClass that is not there
  steps:
    - make: [deployment/web, {pod: {priorityClassName: gold}}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: there is no PriorityClass gold.'
  remedy: kubectl create priorityclass gold --value=1000 --preemption-policy=Never

- name: a RuntimeClass that is not there
  steps:
    - make: [deployment/web, {pod: {runtimeClassName: kata}}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: there is no RuntimeClass kata.'
  remedy: kubectl get runtimeclasses

- name: a webhook that does not answer
  steps:
    - apply: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: $ns}, webhooks: [{name: guard.example.com, clientConfig: {url: "https://127.0.0.1:1/"}, rules: *new-pods, namespaceSelector: *here, sideEffects: None, admissionReviewVersions: [v1]}]}
    - make: [deployment/web, {}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: webhook guard.example.com does not answer: *'
  remedy: kubectl get validatingwebhookconfigurations,mutatingwebhookconfigurations

- name: a policy that denies
  steps:
    - apply: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: $ns}, spec: {matchConstraints: {resourceRules: *new-pods, namespaceSelector: *here}, validations: [{expression: "false", message: pods need a team}]}}
    - apply: {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: $ns}, spec: {policyName: $ns, validationActions: [Deny]}}
    - make: [deployment/web, {}]
  ask: deployment/web
  cause: 'Deployment web cannot make its pods: policy $ns denies it: pods need a team.'
  remedy: kubectl describe validatingadmissionpolicy/$ns

- name: a quota of ReplicaSets
  steps:
    - apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {count/replicasets.apps: "0"}}}
    - wait: [quota/small, {status: {used: {count/replicasets.apps: "0"}}}]
    - make: deployment/web
  ask: deployment/web
  cause: 'Deployment web cannot make its ReplicaSet: quota small has no room (*).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a Deployment whose pods fit nowhere
  steps:
    - make: [deployment/web, {pod: {nodeSelector: {disk: ssd}}}]
  ask: deployment/web
  cause: 'No node takes pod web-*: 0/3 nodes are available: *'
  remedy: it would fit on node * if the node had the label disk=ssd

- name: a Deployment out of memory
  steps:
    - make: [deployment/web, {<<: *by-hand, container: {resources: {limits: {memory: 64Mi}}}}]
    - container: [pod/web-*, {<<: *crashes, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]
  ask: deployment/web
  cause: Container app of pod web-* was killed for using more than its limit of 64Mi of memory (OOMKilled).
  remedy: kubectl set resources deployment/web -n $ns -c app --limits=memory=128Mi

- name: a Deployment that looks available between two crashes
  steps:
    - make: [deployment/web, *by-hand]
    - container: [pod/web-*, {ready: true, restartCount: 4, state: {running: {startedAt: $ago1}}, lastState: {terminated: {exitCode: 1, startedAt: $ago100, finishedAt: $ago70}}}]
    - *up
  ask: deployment/web
  cause: Container app of pod web-* keeps crashing with exit code 1.
  remedy: kubectl logs web-* --previous

- name: a Deployment scaled to 0
  steps:
    - make: [deployment/web, {spec: {replicas: 0}}]
  ask: deployment/web
  finds: ['is scaled to 0']

- name: a paused Deployment with a change
  steps:
    - make: deployment/web
    - *up
    - make: [deployment/web, {spec: {paused: true}, container: {image: "app:2"}}]
  ask: deployment/web
  result: waiting
  cause: Deployment web is paused, so its template is not rolled out.
  remedy: kubectl rollout resume deployment/web -n $ns

- name: a paused Deployment without a change
  steps:
    - make: deployment/web
    - *up
    - patch: [deployment/web, {spec: {paused: true}}]
  ask: deployment/web
  finds: ['a change of its template would wait']

- name: pods that must stay ready for a while
  steps:
    - make: [deployment/web, {spec: {minReadySeconds: 500}}]
  ask: deployment/web
  result: waiting
  cause: 'Deployment web is on its way: its pods must stay ready for 500 s.'
  remedy: kubectl rollout status deployment/web -n $ns

- name: a deployment whose new pod fails its readiness probe
  steps:
    - make: [deployment/web, {<<: *by-hand, container: {readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 600}}}]
    - container: [pod/web-*, {state: {running: {startedAt: $ago1}}}]
    - event: [pod/web-*, Unhealthy, "Readiness probe failed: connection refused"]
  ask: deployment/web
  result: waiting
  cause: 'Container app of pod web-* is not ready yet: its readiness probe of port 80 fails so far: connection refused.'
  remedy: kubectl logs web-* -n $ns -c app

- name: a deployment whose pods are held back by a scheduling gate
  steps:
    - make: [deployment/web, {pod: {schedulingGates: [{name: example.com/quota}]}}]
  ask: deployment/web
  result: waiting
  cause: 'Pod web-* is held back by scheduling gates: example.com/quota.'
  remedy: '*'

- name: a rollout that is under way
  steps:
    - make: deployment/web
    - *up
    - make: [deployment/web, *by-hand]
  ask: deployment/web
  result: waiting
  cause: 'Deployment web is on its way: it is replacing or removing pods.'
  remedy: kubectl rollout status deployment/web -n $ns

- name: a rollout whose new pod fits nowhere, while the old one serves
  steps:
    - make: deployment/web
    - *up
    - make: [deployment/web, {pod: {nodeSelector: {disk: ssd}}}]
  ask: deployment/web
  cause: No node takes pod web-*
  remedy: it would fit on node *
  finds: ['still has 1 pod of an earlier template*kubectl rollout undo deployment/web -n $ns']

- name: a rollout past its deadline
  steps:
    - make: deployment/web
    - *up
    - make: [deployment/web, {<<: *by-hand, spec: {progressDeadlineSeconds: 1}}]
  ask: deployment/web
  cause: 'The rollout of Deployment web is stuck: it has made no progress for 1 s.'
  remedy: kubectl rollout undo deployment/web -n $ns

- name: a mended Deployment is not blamed for its old pod
  steps:
    - make: [deployment/web, *by-hand]
    - container: [pod/web-*, *crashes]
    - make: [deployment/web, {<<: *by-hand, container: {image: "app:2"}}]
    - wait: [deployment/web, {status: {replicas: 2}}]
  ask: deployment/web
  result: waiting
  cause: 'Deployment web is on its way: 0 of 1 pods are ready.'
  remedy: kubectl rollout status deployment/web -n $ns

- name: Recreate waits for a pod that does not go
  steps:
    - make: [deployment/web, {<<: *by-hand, spec: {strategy: {type: Recreate}}}]
    - wait: [pod/web-*, {}]
    - make: [deployment/web, {spec: {strategy: {type: Recreate}}}]
  ask: deployment/web
  later: 300
  cause: 'Pod web-* stays Terminating: node by-hand has not stopped it within its grace period.'
  remedy: kubectl describe pod/web-* -n $ns

- name: who may read a Deployment and no pods learns nothing of them
  steps:
    - make: [deployment/web, *by-hand]
    - container: [pod/web-*, *crashes]
  ask: deployment/web
  rights: [{apiGroups: [apps], resources: [deployments, replicasets], verbs: [get, list]}]
  hides: [crashing, web-]
  result: waiting
  cause: 'Deployment web is not ready, and what it waits for cannot be seen: 0 of 1 pods are ready.'
  remedy: kubectl describe deployment/web -n $ns
  finds: ['pods is forbidden']

- name: a mended StatefulSet waits for its broken pod
  steps:
    - make: [statefulset/web, *by-hand]
    - container: [pod/web-0, *no-image]
    - make: [statefulset/web, {<<: *by-hand, container: {image: "app:2"}}]
  ask: statefulset/web
  cause: StatefulSet web does not roll out its new template while pod web-0, of an earlier one, is not ready.
  remedy: kubectl delete pod/web-0 -n $ns

- name: a StatefulSet that is updated by hand
  steps:
    - make: [statefulset/web, {spec: {updateStrategy: {type: OnDelete}}}]
    - wait: [statefulset/web, {status: {readyReplicas: 1}}]
    - make: [statefulset/web, {spec: {updateStrategy: {type: OnDelete}}, container: {image: "app:2"}}]
  ask: statefulset/web
  finds: ['leaves 1 pod with an earlier template']

- name: a StatefulSet with a partition
  steps:
    - make: [statefulset/web, {spec: {replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}}}]
    - wait: [statefulset/web, {status: {readyReplicas: 2}}]
    - make: [statefulset/web, {spec: {replicas: 2, updateStrategy: {rollingUpdate: {partition: 1}}}, container: {image: "app:2"}}]
  ask: statefulset/web
  finds: ['leaves 1 pod with an earlier template']

- name: a StatefulSet without its Service
  steps:
    - make: [statefulset/web, {spec: {serviceName: web}}]
  ask: statefulset/web
  finds: ['there is no Service web, so its pods have no names in DNS']

- name: a DaemonSet for a label that no node has
  steps:
    - make: [daemonset/web, {pod: {nodeSelector: {gpu: "yes"}}}]
  ask: daemonset/web
  result: waiting
  cause: 'DaemonSet web runs nowhere: no node has the labels gpu=yes.'
  remedy: kubectl label node NODE gpu=yes

- name: a DaemonSet for another system
  steps:
    - make: [daemonset/web, {pod: {nodeSelector: {kubernetes.io/os: windows}}}]
  ask: daemonset/web
  finds: ['is for nodes with kubernetes.io/os=windows']

- name: a DaemonSet for a tainted node
  steps:
    - make: [daemonset/web, {pod: {nodeName: by-hand}}]
  ask: daemonset/web
  cause: 'DaemonSet web runs nowhere: it does not tolerate the taints of by-hand.'
  remedy: 'kubectl edit daemonset/web -n $ns  # tolerations'

- name: a DaemonSet for a node that is not there
  steps:
    - make: [daemonset/web, {pod: {nodeName: gone}}]
  ask: daemonset/web
  cause: 'DaemonSet web runs nowhere: no node is one that its template asks for.'
  remedy: kubectl get nodes --show-labels

- name: a DaemonSet that leaves a node out
  steps:
    - make: daemonset/web
  ask: daemonset/web
  finds: ['does not tolerate the taints of by-hand']
