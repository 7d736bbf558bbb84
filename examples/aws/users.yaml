# deploy.sh fills in ROLE_ARN and IMAGE.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: users
  annotations:
    eks.amazonaws.com/role-arn: ROLE_ARN
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: users
spec:
  replicas: 2
  selector:
    matchLabels: {app: users}
  template:
    metadata:
      labels: {app: users}
    spec:
      serviceAccountName: users
      containers:
        - name: users
          image: IMAGE
          env:
            - {name: TABLE, value: users}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
---
apiVersion: v1
kind: Service
metadata:
  name: users
spec:
  selector: {app: users}
  ports:
    - {port: 80, targetPort: http}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: users
  annotations:
    alb.ingress.kubernetes.io/scheme: internet-facing
    alb.ingress.kubernetes.io/target-type: ip
    alb.ingress.kubernetes.io/healthcheck-path: /healthz
spec:
  ingressClassName: alb
  rules:
    - http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: users
                port: {number: 80}
