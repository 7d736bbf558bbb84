apiVersion: apps/v1
kind: Deployment
metadata: {name: injector, namespace: mesh-system}
spec:
  selector: {matchLabels: {app: injector}}
  template:
    metadata: {labels: {app: injector}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: injector
          image: navarch.local/mesh:1
          command: [python3, /app/injector.py]
          securityContext: {runAsUser: 65534}
          readinessProbe: {httpGet: {port: 8443, scheme: HTTPS}, periodSeconds: 2, timeoutSeconds: 5}
          volumeMounts: [{name: app, mountPath: /app}, {name: tls, mountPath: /tls}]
      volumes:
        - {name: app, configMap: {name: injector}}
        - {name: tls, secret: {secretName: injector}}
---
apiVersion: v1
kind: Service
metadata: {name: injector, namespace: mesh-system}
spec:
  selector: {app: injector}
  ports: [{port: 443, targetPort: 8443}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: mesh}
webhooks:
  - name: injector.mesh.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    namespaceSelector: {matchLabels: {mesh: enabled}}
    rules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
    clientConfig:
      service: {name: injector, namespace: mesh-system}
      caBundle: CERTIFICATE
