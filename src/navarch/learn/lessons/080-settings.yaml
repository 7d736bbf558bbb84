chapter: Running applications
title: ConfigMaps and Secrets
cluster: real
text: |
  Settings do not belong in an image. A ConfigMap holds them as keys and values, and a pod takes them as variables or as
  files. A Secret is the same for passwords, with rights of its own. Its values are shown in base64, which hides nothing.

  A container does not start while a key that it needs is missing. It reads its variables once, when it starts.

    kubectl get pods,configmaps,secrets
    kubectl describe deployment web
    kubectl get configmap page -o yaml
    kubectl exec deployment/web -- cat /usr/share/nginx/html/index.html
task: Deployment web should serve the text "Open all day", which belongs in the key text of ConfigMap page. Make it so.
afterwards: The same image now serves any text, on any cluster. Only the ConfigMap differs.
values: {map: page, key: password, text: Open all day}
setup:
  - create: |
      apiVersion: v1
      kind: ConfigMap
      metadata: {name: {{map}}}
      data: {text: {{text}}}
      ---
      apiVersion: v1
      kind: Secret
      metadata: {name: database}
      stringData: {{{key}}: only-a-lesson}
      ---
      apiVersion: v1
      kind: Service
      metadata: {name: web}
      spec: {selector: {app: web}, ports: [{port: 80}]}
      ---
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
                command: [sh, -c, "echo \"$TEXT\" >/usr/share/nginx/html/index.html; exec nginx -g 'daemon off;'"]
                env:
                  - {name: TEXT, valueFrom: {configMapKeyRef: {name: page, key: text}}}
                  - {name: PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
goals:
  - {goal: runs, deployment: web}
  - {goal: answers, service: web, text: Open all day}
hints:
  - |
    Does the pod run? If not, its events name what it lacks. If it does, compare its page with the ConfigMap.

      kubectl describe pods
  - |
    This names a missing ConfigMap or key. If it finds nothing, think about when the pod read its text.

      navarch why deployment web
faults:
  - name: no-configmap
    values: {map: page-draft}
    symptom: CreateContainerConfigError
    hint: There is only a ConfigMap page-draft. Make page with `kubectl create configmap NAME --from-literal=KEY=VALUE`.
    solution: ["kubectl create configmap page --from-literal=text='Open all day'"]
  - name: wrong-key
    values: {key: passwd}
    symptom: CreateContainerConfigError
    hint: The pod wants the key password of Secret database, which has only passwd. Change either of them.
    solution:
      - kubectl patch secret database -p '{"stringData":{"password":"only-a-lesson"}}'
  - name: stale
    values: {text: Closed}
    later: [{patch: configmap/page, merge: "data: {text: Open all day}"}]
    symptom: answers "Closed"
    hint: The ConfigMap was changed after the pod had started. `kubectl rollout restart` replaces the pod.
    solution: [kubectl rollout restart deployment/web]
