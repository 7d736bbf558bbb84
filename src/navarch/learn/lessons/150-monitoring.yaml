chapter: Monitoring
title: What pods use, and what they request
cluster: simulated
text: |
  A pod requests CPU and memory, and the scheduler sets that much aside for it. What the pod really uses is another
  matter: its kubelet measures that, and `kubectl top` shows it. A pod that uses more than it requests is the first to
  suffer when its node is full. One that requests far more keeps a machine idle that somebody pays for.

  The use is simulated here, and the first figures may take a minute. 100m is a tenth of a CPU, and Mi are megabytes.

    kubectl top nodes
    kubectl top pods
    kubectl get pods -o 'custom-columns=NAME:.metadata.name,REQUESTS:.spec.containers[0].resources.requests'
task: >-
  One of three Deployments requests the wrong amount. Find it. Every pod should request at least the CPU and memory
  that it uses, and at most three times that.
afterwards: "`kubectl top` knows only this moment. `navarch dashboard` draws the last hour of a real cluster."
values: {cache: 600Mi, search: 500m, mail: 50m}
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: cache}
      spec:
        selector: {matchLabels: {app: cache}}
        template:
          metadata: {labels: {app: cache}, annotations: {navarch.hollow/cpu: 60m, navarch.hollow/memory: 450Mi}}
          spec: {containers: [{name: cache, image: nginx, resources: {requests: {cpu: 100m, memory: {{cache}}}}}]}
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: mail}
      spec:
        selector: {matchLabels: {app: mail}}
        template:
          metadata: {labels: {app: mail}, annotations: {navarch.hollow/cpu: 30m, navarch.hollow/memory: 40Mi}}
          spec: {containers: [{name: mail, image: nginx, resources: {requests: {cpu: {{mail}}, memory: 64Mi}}}]}
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: search}
      spec:
        selector: {matchLabels: {app: search}}
        template:
          metadata: {labels: {app: search}, annotations: {navarch.hollow/cpu: 380m, navarch.hollow/memory: 170Mi}}
          spec: {containers: [{name: search, image: nginx, resources: {requests: {cpu: {{search}}, memory: 256Mi}}}]}
goals:
  - {goal: runs, deployment: "{{name}}", each: {name: [cache, mail, search]}}
  - {goal: requests, at_most_times: 3}
hints:
  - |
    Compare these two, pod by pod. A CPU without an m is a whole one, 1000m.

      kubectl top pods
      kubectl get pods -o 'custom-columns=NAME:.metadata.name,REQUESTS:.spec.containers[0].resources.requests'
  - Requests are changed in the Deployment, with `kubectl set resources`. RESOURCE is cpu or memory.
faults:
  - name: too-little-memory
    values: {cache: 64Mi}
    symptom: uses more memory than it requests
    hint: cache uses 450Mi of memory, and requests 64Mi. `kubectl set resources` changes that.
    solution: [kubectl set resources deployment cache --requests=memory=600Mi]
  - name: too-little-cpu
    values: {search: 50m}
    symptom: uses more cpu than it requests
    hint: search uses 380m of CPU, and requests 50m. `kubectl set resources` changes that.
    solution: [kubectl set resources deployment search --requests=cpu=500m]
  - name: too-much-cpu
    values: {mail: "2"}
    symptom: more than 3 times the cpu
    hint: mail uses 30m of CPU, and requests two whole ones, all of its machine. `kubectl set resources` changes that.
    solution: [kubectl set resources deployment mail --requests=cpu=50m]
