# What a kubelet reports of containers.
- web: &web {make: [pod/web, {pod: {nodeName: by-hand}}]}
  backing-off: &backing-off {restartCount: 3, state: {waiting: {reason: CrashLoopBackOff}}}
  with-init: &with-init {make: [pod/web, {pod: {nodeName: by-hand, initContainers: [{name: setup, image: "setup:1"}]}}]}
  probed: &probed {make: [pod/web, {pod: {nodeName: by-hand}, container: {readinessProbe: {httpGet: {path: /ready, port: 8080}}}}]}
  long-up: &long-up {container: [pod/web, {started: true, state: {running: {startedAt: $ago300}}}]}
  just-up: &just-up {container: [pod/web, {state: {running: {startedAt: $ago1}}}]}

- name: a crash
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 1, reason: Error}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 1.
  remedy: kubectl logs web -n $ns -c app --previous

- name: a crash with last words
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 3, message: "starting\nno database at db:5432\n"}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 3; its last line is "no database at db:5432".
  remedy: kubectl logs web -n $ns -c app --previous

- name: a command that a shell does not find
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 127}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 127 (a command was not found).
  remedy: kubectl logs web -n $ns -c app --previous

- name: a command that a shell cannot run
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 126}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 126 (its command cannot be run).
  remedy: kubectl logs web -n $ns -c app --previous

- name: a segmentation fault
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 139}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 139 (SIGSEGV, a segmentation fault).
  remedy: kubectl logs web -n $ns -c app --previous

- name: an abort
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 134}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 134 (SIGABRT, it aborted itself).
  remedy: kubectl logs web -n $ns -c app --previous

- name: killed, and not for memory
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 137, reason: Error}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 137 (SIGKILL, it was killed).
  remedy: kubectl logs web -n $ns -c app --previous

- name: told to stop
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 143}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 143 (SIGTERM, it was told to stop).
  remedy: kubectl logs web -n $ns -c app --previous

- name: a rare signal
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 159}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 159 (signal 31).
  remedy: kubectl logs web -n $ns -c app --previous

- name: exit code 255 is no signal
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 255}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 255.
  remedy: kubectl logs web -n $ns -c app --previous

- name: a command that ends well
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 0, reason: Completed}}}]
  ask: pod/web
  cause: 'Container app of pod web ends without an error and is started again and again: its command has to keep running.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: over its limit of memory
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {resources: {limits: {memory: 64Mi}}}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]
  ask: pod/web
  cause: Container app of pod web was killed for using more than its limit of 64Mi of memory (OOMKilled).
  remedy: 'change resources.limits.memory in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a limit of memory with m for Mi
  steps:
    - make: [deployment/web, {pod: {nodeName: by-hand}, container: {resources: {limits: {memory: 128m}}}}]
    - container: [pod/web-*, {<<: *backing-off, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]
  ask: deployment/web
  cause: '*cannot start: its limit of memory is 128m, which means thousandths of a byte; megabytes are written Mi.'
  remedy: 'kubectl edit deployment/web -n $ns  # resources.limits.memory'

- name: a limit of memory without a unit
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {resources: {limits: {memory: 512}}}}]
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating}}}]
  ask: pod/web
  cause: '*cannot start: its limit of memory is 512, which means bytes; megabytes are written Mi.'
  remedy: 'change resources.limits.memory in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: out of memory without a limit
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 137, reason: OOMKilled}}}]
  ask: pod/web
  cause: Container app of pod web was killed for lack of memory (OOMKilled), and has no limit of its own.
  remedy: 'change resources.requests.memory in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a program of another architecture
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 255, message: "exec /app: exec format error"}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: image app:1 is not built for the node''s architecture.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: a command that runc does not find
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {command: [serve]}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 128, reason: StartError, message: 'unable to start container process: exec: "serve": executable file not found in $PATH'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: its command serve is not in image app:1.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a command that is not executable
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {command: [/run.sh]}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 128, reason: StartError, message: 'exec: "/run.sh": permission denied'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: its command /run.sh is not executable.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a mount that the runtime refuses
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 128, reason: StartError, message: "error mounting /etc/app: not a directory"}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: error mounting /etc/app: not a directory.'
  remedy: kubectl describe pod/web -n $ns

- name: a container that the node has lost
  steps:
    - *web
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 137, reason: ContainerStatusUnknown}}}]
  ask: pod/web
  cause: Container app of pod web was lost by its node.
  remedy: kubectl describe pod/web -n $ns

- name: killed by its liveness probe
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {livenessProbe: {httpGet: {path: /healthz, port: 80}}}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 137, startedAt: $ago60}}}]
    - event: [pod/web, Unhealthy, "Liveness probe failed: HTTP probe failed with statuscode: 500"]
  ask: pod/web
  cause: 'Container app of pod web is killed because its liveness probe fails: HTTP probe failed with statuscode: 500.'
  remedy: 'change livenessProbe in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: ends well when its liveness probe has it stopped
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {livenessProbe: {httpGet: {path: /healthz, port: 80}}}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 0, startedAt: $ago60}}}]
    - event: [pod/web, Unhealthy, "Liveness probe failed: connection refused"]
  ask: pod/web
  cause: 'Container app of pod web is killed because its liveness probe fails: connection refused.'
  remedy: 'change livenessProbe in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a crash is not blamed on the probe that noticed it
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {livenessProbe: {httpGet: {path: /healthz, port: 80}}}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 1, startedAt: $ago60}}}]
    - event: [pod/web, Unhealthy, "Liveness probe failed: connection refused"]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 1.
  remedy: kubectl logs web -n $ns -c app --previous

- name: killed by its startup probe
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {startupProbe: {tcpSocket: {port: 80}}}}]
    - container: [pod/web, {<<: *backing-off, lastState: {terminated: {exitCode: 143, startedAt: $ago60}}}]
    - event: [pod/web, Unhealthy, "Startup probe failed: connection refused"]
  ask: pod/web
  cause: 'Container app of pod web is killed because its startup probe fails: connection refused.'
  remedy: 'change startupProbe in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a command that crun does not find
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {command: [serve]}}]
    - container: [pod/web, {state: {waiting: {reason: CreateContainerError, message: 'executable file `serve` not found in $PATH: No such file or directory'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: its command serve is not in image app:1.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: no command at all
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerError, message: 'failed to generate spec: no command specified'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: neither it nor its image has a command.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a tag that is not there
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": docker.io/library/app:1: not found'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the registry has no such name or tag.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: a repository that is not there
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ImagePullBackOff, message: 'Back-off pulling image "app:1": ErrImagePull: pull access denied, repository does not exist or may require authorization'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: there is no such repository, or it takes a login.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: a private registry
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": 401 Unauthorized'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the registry wants a login.'
  remedy: 'kubectl create secret docker-registry NAME * -n $ns  # and name it in imagePullSecrets'

- name: a registry out of reach
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": dial tcp: lookup registry.example: no such host'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the node cannot reach the registry.'
  remedy: navarch image load app:1

- name: a registry with an unknown authority
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": x509: certificate signed by unknown authority'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the node does not trust the registry''s TLS.'
  remedy: navarch image load app:1

- name: a registry that limits pulls
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": 429 Too Many Requests'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the registry limits how often it is asked.'
  remedy: navarch image load app:1

- name: an image for another platform
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": no match for platform in manifest: not found'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: it is not built for the node''s architecture.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: no room for the image
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'failed to pull and unpack image "docker.io/library/app:1": no space left on device'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the node''s disk is full.'
  remedy: kubectl describe node/by-hand

- name: an error of a pull that is not known
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: 'unexpected media type'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: unexpected media type.'
  remedy: kubectl describe pod/web -n $ns

- name: an older kubelet tells the error of a pull in an event
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ImagePullBackOff, message: 'Back-off pulling image "app:1"'}}}]
    - event: [pod/web, Failed, 'Failed to pull image "app:1": manifest unknown']
  ask: pod/web
  cause: 'Container app of pod web cannot pull image app:1: the registry has no such name or tag.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: an image that may not be pulled
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ErrImageNeverPull, message: 'Container image "app:1" is not present with pull policy of Never'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: image app:1 is not on the node, and its imagePullPolicy is Never.'
  remedy: navarch image load app:1

- name: capitals in the name of an image
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {image: "App:1"}}]
    - container: [pod/web, {state: {waiting: {reason: InvalidImageName, message: 'couldn''t parse image name'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: App:1 is no valid name of an image, since it has capital letters.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: a name of an image that small letters would not mend
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {image: "App::1"}}]
    - container: [pod/web, {state: {waiting: {reason: InvalidImageName}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: App::1 is no valid name of an image.'
  remedy: kubectl set image pod/web -n $ns app=IMAGE

- name: a ConfigMap for variables is missing
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'configmap "setings" not found'}}}]
    - apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}
  ask: pod/web
  cause: 'Container app of pod web cannot start: ConfigMap "setings" not found.'
  remedy: kubectl create configmap setings -n $ns --from-literal=KEY=VALUE
  finds: ['did you mean ConfigMap settings?']

- name: a Secret for variables is missing
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'secret "db" not found'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: Secret "db" not found.'
  remedy: kubectl create secret generic db -n $ns --from-literal=KEY=VALUE

- name: a key of a ConfigMap is missing
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'couldn''t find key colour in ConfigMap $ns/settings'}}}]
    - apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {color: red}}
  ask: pod/web
  cause: 'Container app of pod web cannot start: ConfigMap settings has no key colour.'
  remedy: kubectl patch configmap/settings -n $ns -p '{"data":{"colour":"VALUE"}}'
  finds: ['its keys are: color']

- name: a key of a Secret is missing, and no value is told
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'couldn''t find key password in Secret $ns/db'}}}]
    - apply: {apiVersion: v1, kind: Secret, metadata: {name: db}, data: {pass: c2VzYW1l}}
  ask: pod/web
  cause: 'Container app of pod web cannot start: Secret db has no key password.'
  remedy: kubectl patch secret/db -n $ns -p '{"stringData":{"password":"VALUE"}}'
  finds: ['its keys are: pass']
  hides: [c2VzYW1l, sesame]

- name: who may not read a Secret is not told its keys
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'couldn''t find key password in Secret $ns/db'}}}]
    - apply: {apiVersion: v1, kind: Secret, metadata: {name: db}, data: {launch-code: c2VzYW1l}}
  ask: pod/web
  cause: 'Container app of pod web cannot start: Secret db has no key password.'
  remedy: kubectl patch secret/db *
  rights: [{apiGroups: [""], resources: [pods], verbs: [get]}]
  hides: [launch-code, hollow-0]

- name: runAsNonRoot with an image of root
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'container has runAsNonRoot and image will run as root'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: it has runAsNonRoot, and image app:1 would run as root.'
  remedy: 'change securityContext.runAsUser in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: runAsNonRoot with a user by name
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'container has runAsNonRoot and image has non-numeric user (app), cannot verify user is non-root'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: it has runAsNonRoot, and image app:1 names its user without a number.'
  remedy: 'change securityContext.runAsUser in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a postStart hook that fails
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: PostStartHookError, message: 'exited with 1'}}}]
  ask: pod/web
  cause: 'Container app of pod web is stopped because its postStart hook fails: exited with 1.'
  remedy: 'change lifecycle.postStart in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a reason that is not known
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ImageInspectError, message: 'the disk is broken'}}}]
  ask: pod/web
  cause: 'Container app of pod web cannot start: ImageInspectError: the disk is broken.'
  remedy: kubectl describe pod/web -n $ns

- name: a ConfigMap for a volume is missing
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating, message: ''}}}]
    - event: [pod/web, FailedMount, 'MountVolume.SetUp failed for volume "v" : configmap "pages" not found']
  ask: pod/web
  cause: 'Pod web cannot start: ConfigMap "pages" not found.'
  remedy: kubectl create configmap pages -n $ns --from-literal=KEY=VALUE

- name: a Secret for a volume is missing
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating, message: ''}}}]
    - event: [pod/web, FailedMount, 'MountVolume.SetUp failed for volume "v" : secret "tls" not found']
  ask: pod/web
  cause: 'Pod web cannot start: Secret "tls" not found.'
  remedy: kubectl create secret generic tls -n $ns --from-literal=KEY=VALUE

- name: a key for a volume is missing
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, volumes: [{name: v, configMap: {name: pages}}]}}]
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating, message: ''}}}]
    - event: [pod/web, FailedMount, 'MountVolume.SetUp failed for volume "v" : configmap references non-existent config key: index.html']
  ask: pod/web
  cause: 'Pod web cannot start: ConfigMap pages has no key index.html.'
  remedy: kubectl patch configmap/pages -n $ns *

- name: a sandbox that cannot be made
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating, message: ''}}}]
    - event: [pod/web, FailedCreatePodSandBox, no IP addresses available]
  ask: pod/web
  cause: 'Pod web cannot start: its sandbox cannot be made: no IP addresses available.'
  remedy: kubectl describe pod/web -n $ns

- name: a volume that is attached elsewhere
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating, message: ''}}}]
    - event: [pod/web, FailedAttachVolume, Multi-Attach error]
  ask: pod/web
  cause: 'Pod web cannot start: a volume cannot be attached: Multi-Attach error.'
  remedy: kubectl describe pod/web -n $ns

- name: a pod that ran before waits for a volume
  steps:
    - *web
    - container: [pod/web, {phase: Running, state: {waiting: {reason: ContainerCreating}}}]
    - event: [pod/web, FailedMount, no folder]
  ask: pod/web
  cause: 'Pod web cannot start: a volume cannot be mounted: no folder.'
  remedy: kubectl describe pod/web -n $ns

- name: a mount that failed earlier has worked since
  steps:
    - *web
    - container: [pod/web, {state: {waiting: {reason: ContainerCreating}}}]
    - event: [pod/web, FailedMount, no folder]
    - status: [pod/web, {conditions: [{type: PodReadyToStartContainers, status: "True"}]}]
  ask: pod/web
  result: waiting
  cause: 'Pod web is on its way: node by-hand is getting its images and making its containers.'
  remedy: kubectl get pod/web -n $ns --watch

- name: the moment after a crash
  steps:
    - *web
    - container: [pod/web, {restartCount: 1, state: {terminated: {exitCode: 1}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 1.
  remedy: kubectl logs web -n $ns -c app

- name: the moment between two crashes, in which it looks ready
  steps:
    - *web
    - container: [pod/web, {ready: true, restartCount: 4, state: {running: {startedAt: $ago1}}, lastState: {terminated: {exitCode: 1, startedAt: $ago100, finishedAt: $ago70}}}]
  ask: pod/web
  cause: Container app of pod web keeps crashing with exit code 1.
  remedy: kubectl logs web -n $ns -c app --previous

- name: crashes that are over
  steps:
    - *web
    - container: [pod/web, {ready: true, restartCount: 4, state: {running: {startedAt: $ago300}}, lastState: {terminated: {exitCode: 1, startedAt: $ago400, finishedAt: $ago399}}}]
  ask: pod/web
  finds: ['is ready, after 4 restarts']

- name: one restart is no crash loop
  steps:
    - *web
    - container: [pod/web, {ready: true, restartCount: 1, state: {running: {startedAt: $ago1}}, lastState: {terminated: {exitCode: 255}}}]
  ask: pod/web

- name: a pod that is not restarted has failed
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, restartPolicy: Never}}]
    - container: [pod/web, {phase: Failed, state: {terminated: {exitCode: 2}}}]
  ask: pod/web
  cause: Container app of pod web has failed with exit code 2.
  remedy: kubectl logs web -n $ns -c app

- name: a pod that has done its work
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, restartPolicy: Never}}]
    - container: [pod/web, {phase: Succeeded, state: {terminated: {exitCode: 0}}}]
  ask: pod/web
  finds: ['has done its work']

- name: a readiness probe at a wrong path fails at once
  steps:
    - *probed
    - *just-up
    - event: [pod/web, Unhealthy, "Readiness probe failed: HTTP probe failed with statuscode: 404"]
  ask: pod/web
  cause: 'Container app of pod web is not ready: its readiness probe of /ready on port 8080 fails: HTTP probe failed with statuscode: 404.'
  remedy: 'change readinessProbe in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: a readiness probe at a wrong port
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {readinessProbe: {tcpSocket: {port: 81}}}}]
    - *long-up
    - event: [pod/web, Unhealthy, "Readiness probe failed: connect: connection refused"]
  ask: pod/web
  cause: 'Container app of pod web is not ready: its readiness probe of port 81 fails: connect: connection refused.'
  remedy: 'change readinessProbe in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: an application that says that it is not ready
  steps:
    - *probed
    - *long-up
    - event: [pod/web, Unhealthy, "Readiness probe failed: HTTP probe failed with statuscode: 503"]
  ask: pod/web
  cause: 'Container app of pod web is not ready: its readiness probe of /ready on port 8080 fails: HTTP probe failed with statuscode: 503.'
  remedy: kubectl logs web -n $ns -c app

- name: a readiness probe whose events have expired
  steps:
    - *probed
    - *long-up
  ask: pod/web
  cause: 'Container app of pod web is not ready: its readiness probe of /ready on port 8080 fails.'
  remedy: kubectl logs web -n $ns -c app

- name: a server that does not listen yet
  steps:
    - *probed
    - *just-up
    - event: [pod/web, Unhealthy, "Readiness probe failed: connection refused"]
  ask: pod/web
  result: waiting
  cause: 'Container app of pod web is not ready yet: its readiness probe of /ready on port 8080 fails so far: connection refused.'
  remedy: kubectl logs web -n $ns -c app

- name: a startup probe that fails, and has time left
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {startupProbe: {tcpSocket: {port: 80}}}}]
    - *just-up
    - event: [pod/web, Unhealthy, "Startup probe failed: connection refused"]
  ask: pod/web
  result: waiting
  cause: 'Container app of pod web is not ready yet: its startup probe of port 80 fails so far: connection refused.'
  remedy: kubectl logs web -n $ns -c app

- name: a readiness probe with a long delay
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 600}}}]
    - *long-up
  ask: pod/web
  result: waiting
  cause: 'Container app of pod web is on its way: it runs, and is not ready yet.'
  remedy: kubectl get pod/web -n $ns --watch

- name: a startup probe that has time left
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {startupProbe: {tcpSocket: {port: 80}}}}]
    - *just-up
  ask: pod/web
  result: waiting
  cause: 'Container app of pod web is on its way: its startup probe has not passed yet.'
  remedy: kubectl get pod/web -n $ns --watch

- name: an init container at work
  steps:
    - *with-init
    - container: [pod/web, {init: true, state: {running: {startedAt: $ago300}}}]
  ask: pod/web
  result: waiting
  cause: 'Pod web is on its way: its init container setup is at work.'
  remedy: kubectl logs web -n $ns -c setup --follow

- name: an init container that crashes
  steps:
    - *with-init
    - container: [pod/web, {<<: *backing-off, init: true, lastState: {terminated: {exitCode: 1}}}]
  ask: pod/web
  cause: Init container setup of pod web keeps crashing with exit code 1.
  remedy: kubectl logs web -n $ns -c setup --previous

- name: an init container without its image
  steps:
    - *with-init
    - container: [pod/web, {init: true, state: {waiting: {reason: ErrImagePull, message: not found}}}]
  ask: pod/web
  cause: 'Init container setup of pod web cannot pull image setup:1: the registry has no such name or tag.'
  remedy: kubectl set image pod/web -n $ns setup=IMAGE

- name: an init container that is done
  steps:
    - *with-init
    - container: [pod/web, {init: true, state: {terminated: {exitCode: 0}}}]
  ask: pod/web
  result: waiting
  cause: 'Pod web is on its way: node by-hand is getting its images and making its containers.'
  remedy: kubectl get pod/web -n $ns --watch

- name: a sidecar that was stopped after the work was done
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, restartPolicy: Never, initContainers: [{name: proxy, image: "proxy:1", restartPolicy: Always}]}}]
    - status:
        - pod/web
        - phase: Succeeded
          initContainerStatuses: [{name: proxy, image: "proxy:1", imageID: "", ready: false, restartCount: 0, state: {terminated: {exitCode: 143}}}]
          containerStatuses: [{name: app, image: "app:1", imageID: "", ready: false, restartCount: 0, state: {terminated: {exitCode: 0}}}]
  ask: pod/web

- name: a sidecar that was stopped after the work has failed
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, restartPolicy: Never, initContainers: [{name: proxy, image: "proxy:1", restartPolicy: Always}]}}]
    - status:
        - pod/web
        - phase: Failed
          initContainerStatuses: [{name: proxy, image: "proxy:1", imageID: "", ready: false, restartCount: 0, state: {terminated: {exitCode: 0}}}]
          containerStatuses: [{name: app, image: "app:1", imageID: "", ready: false, restartCount: 0, state: {terminated: {exitCode: 1}}}]
  ask: pod/web
  cause: Container app of pod web has failed with exit code 1.
  remedy: kubectl logs web -n $ns -c app

- name: a sidecar that ends
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, initContainers: [{name: proxy, image: "proxy:1", restartPolicy: Always}]}}]
    - container: [pod/web, {<<: *backing-off, init: true, lastState: {terminated: {exitCode: 0}}}]
  ask: pod/web
  cause: 'Init container proxy of pod web ends without an error and is started again and again: its command has to keep running.'
  remedy: 'change command in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'

- name: an image with a digest is loaded by its tag
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand}, container: {image: "app:1@sha256:abc"}}]
    - container: [pod/web, {state: {waiting: {reason: ErrImagePull, message: no such host}}}]
  ask: pod/web
  cause: '*the node cannot reach the registry.'
  remedy: 'navarch image load app:1  # *without its digest'

- name: a pod that has ended does not start with another image
  steps:
    - make: [pod/web, {pod: {nodeName: by-hand, restartPolicy: Never}}]
    - container: [pod/web, {phase: Failed, state: {terminated: {exitCode: 255, message: "exec /app: exec format error"}}}]
  ask: pod/web
  cause: "*is not built for the node's architecture."
  remedy: 'change the image in the manifest, then: kubectl delete pod/web -n $ns && kubectl apply -f FILE'
