apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: shop
spec:
  gatewayClassName: navarch
  listeners:
    - {name: http, protocol: HTTP, port: 80}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
spec:
  parentRefs:
    - name: shop
  rules:
    - backendRefs:  # one request in ten goes to b
        - {name: shop-a, port: 80, weight: 90}
        - {name: shop-b, port: 80, weight: 10}
    - matches:  # and so does each that asks for it
        - headers:
            - {name: version, value: b}
      backendRefs:
        - {name: shop-b, port: 80}
