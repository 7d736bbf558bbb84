# Two versions of a shop. Each answers with its letter.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-a
spec:
  selector:
    matchLabels: {app: shop, version: a}
  template:
    metadata:
      labels: {app: shop, version: a}
    spec:
      containers:
        - name: nginx
          image: nginx
          command: [sh, -c, "echo a > /usr/share/nginx/html/index.html && exec nginx -g 'daemon off;'"]
          readinessProbe:
            httpGet: {port: 80}
            periodSeconds: 1
          lifecycle:
            preStop:
              sleep: {seconds: 5}  # it serves on while the proxies learn that it is going
---
apiVersion: v1
kind: Service
metadata:
  name: shop-a
spec:
  selector: {app: shop, version: a}
  ports:
    - port: 80
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-b
spec:
  selector:
    matchLabels: {app: shop, version: b}
  template:
    metadata:
      labels: {app: shop, version: b}
    spec:
      containers:
        - name: nginx
          image: nginx
          command: [sh, -c, "echo b > /usr/share/nginx/html/index.html && exec nginx -g 'daemon off;'"]
          readinessProbe:
            httpGet: {port: 80}
            periodSeconds: 1
          lifecycle:
            preStop:
              sleep: {seconds: 5}  # it serves on while the proxies learn that it is going
---
apiVersion: v1
kind: Service
metadata:
  name: shop-b
spec:
  selector: {app: shop, version: b}
  ports:
    - port: 80
