- kind: Gateway
  metadata: {name: front, namespace: default, annotations: {navarch.io/http3: "true"}}
  spec:
    gatewayClassName: ours
    addresses: [{value: 192.0.2.1}]
    allowedListeners: {namespaces: {from: Same}}
    tls:
      backend: {clientCertificateRef: {name: tls}}
      frontend: {perPort: [{port: 443, tls: {validation: {caCertificateRefs: [{name: trust}]}}}]}
    listeners:
      - {name: https, protocol: HTTPS, port: 443, hostname: app.test, tls: {certificateRefs: [{name: tls}]}}
      - {name: tls, protocol: TLS, port: 443, hostname: "*.test", tls: {mode: Passthrough}}
- kind: ListenerSet
  metadata: {name: more, namespace: default}
  spec:
    parentRef: {name: front}
    listeners: [{name: dns, protocol: UDP, port: 53, allowedRoutes: {kinds: [{kind: UDPRoute}]}}]
- kind: HTTPRoute
  metadata: {name: web, namespace: default}
  spec:
    parentRefs: [{name: front, sectionName: https}]
    rules:
      - name: api
        matches: [{path: {value: /api/}, method: GET, headers: [{name: X-Beta, value: "y.*", type: RegularExpression}]}]
        filters:
          - {type: URLRewrite, urlRewrite: {hostname: inner, path: {type: ReplacePrefixMatch, replacePrefixMatch: /v2}}}
          - {type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: A, value: b}], remove: [c]}}
          - {type: RequestMirror, requestMirror: {backendRef: {name: web, port: 80}, percent: 25}}
          - {type: CORS, cors: {allowOrigins: ["https://*.test:443"], allowMethods: [GET], maxAge: 60}}
        backendRefs: [{name: web, port: 80, weight: 9}, {name: missing, port: 80}]
        timeouts: {request: 1m30s, backendRequest: 500ms}
        retry: {attempts: 2, codes: [503]}
      - filters: [{type: RequestRedirect, requestRedirect: {statusCode: 308, hostname: new.test, port: 8443}}]
- kind: GRPCRoute
  metadata: {name: cart, namespace: default}
  spec:
    parentRefs: [{name: front}]
    rules: [{matches: [{method: {service: shop.Cart, method: Add}}], backendRefs: [{name: web, port: 80}]}]
- kind: TLSRoute
  metadata: {name: db, namespace: default}
  spec: {parentRefs: [{name: front}], hostnames: [db.test, app.test], rules: [{backendRefs: [{name: web, port: 80}]}]}
- kind: UDPRoute
  metadata: {name: dns, namespace: default}
  spec: {parentRefs: [{kind: ListenerSet, name: more}], rules: [{backendRefs: [{name: web, port: 80}]}]}
- kind: BackendTLSPolicy
  metadata: {name: web, namespace: default}
  spec:
    targetRefs: [{name: web}]
    validation: {hostname: web.test, wellKnownCACertificates: System, subjectAltNames: [{type: URI, uri: "spiffe://web"}]}
