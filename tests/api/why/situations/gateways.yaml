# Gateways and their routes. No controller of theirs runs here: the step `gateway` reports in its place.
- web: &web {make: pod/web}
  svc: &svc {service: web}
  door: &door {gateway: door}
  shop: &shop {route: HTTPRoute/shop}
  other: &other {namespace: $ns-b}
  https: &https {name: https, port: 443, protocol: HTTPS, hostname: shop.example.com, tls: {certificateRefs: [{name: shop-tls}]}}
  secure: &secure {gateway: [door, {listeners: [*https]}]}
  said: &said {status: "False", reason: Invalid, lastTransitionTime: "2026-01-01T00:00:00Z"}
  foreign: &foreign {apply: {apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: $ns}, spec: {controllerName: example.com/mesh}}}
  across: &across {route: [HTTPRoute/shop, {parentRefs: [{name: door, namespace: $ns-b}]}]}

- {name: a Gateway that is well, steps: [*door], ask: gateway/door, finds: [takes HTTP on port 80]}
- {name: an unknown class, steps: [gateway: [door, {gatewayClassName: nginx}]], ask: gateway/door, mends: true, cause: "Gateway door names the class nginx, which does not exist.", remedy: "*navarch*"}
- {name: a new Gateway, steps: [gateway: [door, {reported: false}]], ask: gateway/door, result: waiting, cause: "*waits for its controller.", remedy: "*"}
- {name: a controller that does not run, steps: [*foreign, gateway: [door, {gatewayClassName: $ns, reported: false}]], ask: gateway/door, later: 60, cause: The controller example.com/mesh has not taken Gateway door., remedy: start that*}
- {name: another controller refuses a listener, steps: [*foreign, gateway: [door, {gatewayClassName: $ns}], status: [gateway/door, {listeners: [{name: http, attachedRoutes: 0, supportedKinds: [], conditions: [{<<: *said, type: Accepted, message: port taken}]}]}]],
   ask: gateway/door, cause: "Listener http of Gateway door does not work: port taken.", remedy: "*"}
- {name: a Gateway that is not programmed, steps: [*door, status: [gateway/door, {conditions: [{<<: *said, type: Programmed, message: no address}]}]], ask: gateway/door, cause: "*not Programmed*no address.", remedy: "*"}
- {name: two protocols on a port, steps: [gateway: [door, {listeners: [{}, {name: raw, protocol: TCP}]}]], ask: gateway/door, cause: "*port 80 with another protocol.", remedy: kubectl edit*}
- {name: an unknown protocol, steps: [gateway: [door, {listeners: [{protocol: SMTP}]}]], ask: gateway/door, cause: "*the protocol must be one of*", remedy: "*"}
- {name: a kind of route that does not fit, steps: [gateway: [door, {listeners: [{allowedRoutes: {kinds: [{kind: TCPRoute}]}}]}]], ask: gateway/door, mends: true, cause: "*takes no TCPRoute.", remedy: "*remove*"}
- {name: an address that is a name, steps: [gateway: [door, {addresses: [{type: Hostname, value: a.example.com}]}]], ask: gateway/door, mends: true, cause: "*only addresses of type IPAddress*", remedy: "*"}
- {name: parameters, steps: [gateway: [door, {infrastructure: {parametersRef: {group: example.com, kind: Config, name: a}}}]], ask: gateway/door, mends: true, cause: "*parametersRef is not supported.", remedy: "*"}
- {name: a good certificate, steps: [certificate: shop-tls, *secure], ask: gateway/door}
- {name: no Secret, steps: [*secure], ask: gateway/door, mends: true, cause: "*Secret shop-tls, which does not exist.", remedy: kubectl create secret tls*}
- {name: a typo in the name of the Secret, steps: [certificate: shop-tsl, *secure], ask: gateway/door, mends: true, cause: "*there is shop-tsl.", remedy: "*"}
- {name: an expired certificate, steps: [certificate: [shop-tls, {until: -1}], *secure], ask: gateway/door, cause: "*expired at*", remedy: "*"}
- {name: a wildcard listener with the certificate of one of its hosts, steps: [certificate: [shop-tls, {hosts: [a.example.com]}], gateway: [door, {listeners: [{<<: *https, hostname: "*.example.com"}]}]], ask: gateway/door}
- {name: another host's certificate, steps: [certificate: [shop-tls, {hosts: [a.example.com]}], *secure], ask: gateway/door, cause: "*Gateway door uses it for shop.example.com.", remedy: "*"}
- {name: a Secret of another namespace, steps: [*other, certificate: [shop-tls, {}, $ns-b], gateway: [door, {listeners: [{<<: *https, tls: {certificateRefs: [{name: shop-tls, namespace: $ns-b}]}}]}]], ask: gateway/door, mends: true,
   cause: Gateway door may not use Secret $ns-b/shop-tls*, remedy: "echo *ReferenceGrant*"}
- {name: the proxy's name is taken, steps: [*door, service: door-gateway], ask: gateway/door, cause: "*somebody else's.", remedy: "*"}

- {name: a route that is well, steps: [*web, *svc, *door, *shop], ask: httproute/shop, finds: [is on listener http]}
- {name: a route without parents, steps: [*web, *svc, *door, route: [HTTPRoute/shop, {parentRefs: []}]], ask: httproute/shop, mends: true, cause: "*names no Gateway*", remedy: "*door*"}
- {name: a typo in the parent, steps: [*web, *svc, *door, route: [HTTPRoute/shop, {parentRefs: [{name: dor}]}]], ask: httproute/shop, mends: true, cause: "*there is door.", remedy: "*"}
- {name: no parent at all, steps: [route: [HTTPRoute/shop, {parentRefs: [{name: nowhere}]}]], ask: httproute/shop, cause: "*Gateway $ns/nowhere, which does not exist.", remedy: kubectl get gateways -A}
- {name: a parent without its namespace, steps: [*web, *svc, *other, gateway: [g$ns, {listeners: [{allowedRoutes: {namespaces: {from: All}}}]}, $ns-b], route: [HTTPRoute/shop, {parentRefs: [{name: g$ns}]}]], ask: httproute/shop, mends: true, cause: "*there is $ns-b/g$ns.", remedy: "*"}
- {name: an unknown listener, steps: [*web, *svc, *door, route: [HTTPRoute/shop, {parentRefs: [{name: door, sectionName: web}]}]], ask: httproute/shop, mends: true, cause: "*names listener web, and Gateway door has only http.", remedy: "*"}
- {name: an unknown port of the parent, steps: [*web, *svc, *door, route: [HTTPRoute/shop, {parentRefs: [{name: door, port: 81}]}]], ask: httproute/shop, mends: true, cause: "*listens only on 80.", remedy: "*"}
- {name: a listener for its own namespace, steps: [*web, *svc, *other, gateway: [door, {}, $ns-b], *across], ask: httproute/shop, mends: true, cause: "*only from its own namespace*", remedy: kubectl patch gateway/door -n $ns-b*}
- {name: a listener that selects namespaces, steps: [*web, *svc, *other, gateway: [door, {listeners: [{allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {shop: "yes"}}}}}]}, $ns-b], *across], ask: httproute/shop, mends: true,
   cause: "*by labels that $ns does not have.", remedy: kubectl label namespace/$ns shop=yes --overwrite}
- {name: another host than the listener's, steps: [*web, *svc, gateway: [door, {listeners: [{hostname: a.example.com}]}], route: [HTTPRoute/shop, {hostnames: [b.example.com]}]], ask: httproute/shop, mends: true, cause: "*listens only for a.example.com.", remedy: "*"}
- {name: a TCPRoute on a listener of HTTP, steps: [*door, route: TCPRoute/shop], ask: tcproute/shop, cause: "*it takes HTTPRoute, GRPCRoute.", remedy: kubectl edit gateway/door*}
- {name: a typo in the backend, steps: [*web, *svc, *door, route: [HTTPRoute/shop, {backend: {name: webs}}]], ask: httproute/shop, mends: true, cause: "*there is web.", remedy: "*"}
- {name: a wrong port of the backend, steps: [*web, *svc, *door, route: [GRPCRoute/shop, {backend: {port: 50051}}]], ask: grpcroute/shop, mends: true, cause: "GRPCRoute shop sends to port 50051 of Service web, which has only 80.", remedy: "*"}
- {name: a backend of another namespace, steps: [*other, make: [pod/web, {metadata: {namespace: $ns-b}}], service: [web, {}, $ns-b], *door, route: [HTTPRoute/shop, {backend: {namespace: $ns-b}}]], ask: httproute/shop, mends: true, cause: "*no ReferenceGrant*", remedy: "*"}
- {name: a backend that is no Service, steps: [*door, route: [HTTPRoute/shop, {backend: {group: example.com, kind: Bucket}}]], ask: httproute/shop, cause: "*is not a Service.", remedy: "*"}
- {name: a backend of type ExternalName, steps: [service: [web, {type: ExternalName, externalName: example.com}], *door, *shop], ask: httproute/shop, cause: "*of type ExternalName.", remedy: "*"}
- {name: a backend without weight, steps: [*svc, *door, route: [HTTPRoute/shop, {backend: {weight: 0}}]], ask: httproute/shop, cause: "*no backend that gets anything.", remedy: "*"}
- {name: a redirect needs no backend, steps: [*door, route: [HTTPRoute/shop, {rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]}]], ask: httproute/shop}
- {name: an expression that is none, steps: [*door, route: [HTTPRoute/shop, {rules: [{matches: [{path: {type: RegularExpression, value: "/("}}]}]}]], ask: httproute/shop, cause: HTTPRoute shop is refused*, remedy: "*"}
- {name: a route follows to the selector, steps: [*web, service: [web, {selector: {app: wbe}}], *door, *shop], ask: httproute/shop, cause: Service web selects*, remedy: "*"}
- {name: a UDPRoute to a port of TCP, steps: [*svc, gateway: [door, {listeners: [{protocol: UDP}]}], route: UDPRoute/shop], ask: udproute/shop, cause: "*no UDP port.", remedy: "*"}
- {name: a TLSRoute that is well, steps: [*web, *svc, gateway: [door, {listeners: [{protocol: TLS, tls: {mode: Passthrough}}]}], route: [TLSRoute/shop, {hostnames: [a.example.com]}]], ask: tlsroute/shop}
- {name: an older route has the match, steps: [*web, *svc, *door, route: HTTPRoute/first, *shop], ask: httproute/shop, cause: "*to the older HTTPRoute $ns/first.", remedy: "*"}
- {name: routes for different hosts are no rivals, steps: [*web, *svc, *door, route: [HTTPRoute/first, {hostnames: [a.example.com]}], *shop], ask: httproute/shop}
- {name: an older TCPRoute has the listener, steps: [*web, *svc, gateway: [door, {listeners: [{protocol: TCP}]}], route: TCPRoute/first, route: TCPRoute/shop], ask: tcproute/shop, cause: "*loses the connections*", remedy: "*"}
- {name: a route follows to its Gateway's class, steps: [*web, *svc, gateway: [door, {gatewayClassName: nginx}], *shop], ask: httproute/shop, cause: Gateway door names the class nginx*, remedy: "*"}
- {name: a route follows to its listener's Secret, steps: [*web, *svc, *secure, *shop], ask: httproute/shop, cause: "*Secret shop-tls*", remedy: "*"}
- {name: another listener does not concern a route, steps: [*web, *svc, gateway: [door, {listeners: [{}, *https]}], route: [HTTPRoute/shop, {parentRefs: [{name: door, sectionName: http}]}]], ask: httproute/shop}
- {name: another controller refuses a route, steps: [*web, *svc, *foreign, gateway: [door, {gatewayClassName: $ns}], *shop, status: [httproute/shop, {parents: [{parentRef: {name: door}, controllerName: example.com/mesh, conditions: [{<<: *said, type: Accepted, message: not today}]}]}]],
   ask: httproute/shop, cause: "*says of HTTPRoute shop: not today.", remedy: "*"}
- two: &two {gateway: [door, {listeners: [{}, {name: staff, port: 8000}]}]}
- {name: a route with an unknown listener is not put on all, steps: [*web, *svc, *two, route: [HTTPRoute/shop, {parentRefs: [{name: door, sectionName: inner}]}]], ask: httproute/shop, cause: "*has only http, staff.", remedy: kubectl edit httproute*}
- {name: a route with an unknown port is not put on all, steps: [*web, *svc, *two, route: [HTTPRoute/shop, {parentRefs: [{name: door, port: 8001}]}]], ask: httproute/shop, cause: "*only on 80, 8000.", remedy: kubectl edit httproute*}
