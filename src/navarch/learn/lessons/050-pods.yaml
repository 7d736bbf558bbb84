chapter: Running applications
title: Pods, and why they crash
cluster: real
text: |
  A pod is one or more containers that share an address. When a container's program ends, the kubelet starts it again,
  and waits longer each time: that is CrashLoopBackOff. A pod that runs is not yet ready. It is once its readiness
  probe, a small test that the kubelet repeats, has passed.

  Four commands tell you nearly everything: how it is, what the cluster did with it, what the program said, and how
  it looks from inside.

    kubectl get pods
    kubectl describe pods
    kubectl logs deployment/web
    kubectl exec deployment/web -- ls /usr/share/nginx/html

  Change the Deployment and not its pod, with `kubectl set` or `kubectl edit deployment web`. A new pod follows.
task: The pod of Deployment web is not well. Find out why, and get it ready.
afterwards: The log tells what the program thinks, and the events tell what Kubernetes thinks. Read both.
values: {variable: GREETING, workers: "2", probe: /}
setup:
  - create: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: web}
      spec:
        selector: {matchLabels: {app: web}}
        template:
          metadata: {labels: {app: web}}
          spec:
            containers:
              - name: web
                image: nginx
                imagePullPolicy: IfNotPresent
                env: [{name: {{variable}}, value: hello}, {name: WORKERS, value: "{{workers}}"}]
                command:
                  - sh
                  - -c
                  - |
                    [ -n "$GREETING" ] || { echo "cannot start: the variable GREETING is not set"; exit 1; }
                    [ "$WORKERS" -gt 0 ] 2>/dev/null || { echo "cannot start: WORKERS is '$WORKERS', not a number"; exit 2; }
                    echo "$GREETING" >/usr/share/nginx/html/index.html
                    exec nginx -g 'daemon off;'
                readinessProbe: {httpGet: {path: {{probe}}, port: 80}, periodSeconds: 1}
goals:
  - {goal: runs, deployment: web}
  - goal: has
    object: Deployment/web
    fields: {spec: {template: {spec: {containers: [{readinessProbe: {}}]}}}}
    otherwise: Deployment web has lost its readiness probe, so ready no longer means anything.
hints:
  - |
    Does RESTARTS go up? Then the program ends, and its log says why. If not, read the last lines of the description.

      kubectl logs deployment/web
      kubectl describe pods
  - |
    This gives the exit code and the last line, or the probe that fails:

      navarch why deployment web
faults:
  - name: variable-missing
    values: {variable: GRETING}
    symptom: crashes
    hint: The program needs GREETING, and the Deployment misspells it. `kubectl set env` sets a variable.
    solution: [kubectl set env deployment/web GREETING=hello GRETING-]
  - name: bad-value
    values: {workers: two}
    symptom: crashes
    hint: The program wants a number in WORKERS. `kubectl set env` sets a variable.
    solution: [kubectl set env deployment/web WORKERS=2]
  - name: probe-fails
    values: {probe: /healthz}
    symptom: runs, but is not ready
    hint: The probe asks for /healthz, and nginx has only /. Change the path with `kubectl edit deployment web`.
    solution:
      - kubectl patch deployment web -p '{"spec":{"template":{"spec":{"containers":[{"name":"web","readinessProbe":{"httpGet":{"path":"/"}}}]}}}}'
