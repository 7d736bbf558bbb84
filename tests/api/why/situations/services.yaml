# Services, and the Ingresses before them.
- web: &web {make: pod/web}
  http: &http {make: [pod/web, {container: {ports: [{name: http, containerPort: 8080}]}}]}
  svc: &svc {service: web}
  balanced: &balanced {service: [web, {type: LoadBalancer}]}
  bare: &bare {service: [db, {selector: null}]}
  slice: &slice {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: db, labels: {kubernetes.io/service-name: db}}, addressType: IPv4, ports: [{port: 80}], endpoints: [{addresses: [192.0.2.7]}]}
  placed: &placed {make: [pod/web, {pod: {nodeName: by-hand}}]}
  pull: &pull {container: [pod/web, {state: {waiting: {reason: ImagePullBackOff, message: no such image}}}]}
  tls: &tls {host: shop.example.com, spec: {tls: [{hosts: [shop.example.com], secretName: shop-tls}]}}

- {name: a Service that is well, steps: [*web, *svc], ask: svc/web, finds: [sends to 1 of 1 pods, has the endpoints]}
- {name: a typo in the selector, steps: [*web, service: [web, {selector: {app: wbe}}]], ask: svc/web, mends: true,
   cause: "Service web selects app=wbe, which no pod has: pod web has app=web.", remedy: kubectl set selector service/web -n $ns app=web}
- {name: a selector in capitals, steps: [*web, service: [front, {selector: {app: WEB}}]], ask: svc/front, cause: "*pod web has app=web.", remedy: "*app=web"}
- {name: a selector with another key, steps: [*web, service: [front, {selector: {run: web}}]], ask: svc/front, cause: "*selects run=web*pod web has app=web.", remedy: "*app=web"}
- {name: a selector with a label too many, steps: [*web, service: [web, {selector: {app: web, tier: front}}]], ask: svc/web, mends: true,
   cause: "*selects app=web,tier=front*pod web has app=web.", remedy: "* app=web"}
- {name: the nearest of several pods, steps: [make: pod/api, *web, make: pod/db, service: [x, {selector: {app: webs}}]], ask: svc/x, cause: "*pod web has app=web.", remedy: "*app=web"}
- {name: the pod with the Service's port is meant, steps: [make: pod/db, *http, service: [x, {selector: {app: frontend}, ports: [{port: 8080}]}]], ask: svc/x, cause: "*pod web has app=web.", remedy: "*app=web"}
- {name: name and port together count for more than a likeness, steps: [make: pod/visitor, *http, service: [web, {selector: {app: store}, ports: [{port: 8080}]}]], ask: svc/web, cause: "*pod web has app=web.", remedy: "*app=web"}
- {name: an unlike pod is not offered, steps: [make: pod/db, service: frontend], ask: svc/frontend, cause: "Service frontend selects app=frontend, which no pod has.", remedy: kubectl get pods -n $ns --show-labels}
- {name: a pod that shares one label of three is not offered, steps: [make: [pod/db, {metadata: {labels: {app: db, tier: back, of: shop}}}], service: [x, {selector: {app: web, tier: front, of: shop}}]],
   ask: svc/x, cause: "*which no pod has.", remedy: "*--show-labels"}
- {name: another part that has its Service is not offered, steps: [make: [pod/db, {metadata: {labels: {app: db, of: shop}}}], service: db, service: [x, {selector: {app: web, of: shop}}]],
   ask: svc/x, cause: "*which no pod has.", remedy: "*--show-labels"}
- {name: a Service that only holds a name, steps: [service: [db, {selector: null, ports: null, clusterIP: None}]], ask: svc/db, finds: [only holds its name]}
- {name: the pod of another Service is not offered, steps: [make: pod/app-1, service: app-1, service: app-2], ask: svc/app-2, cause: "Service app-2 selects app=app-2, which no pod has.", remedy: kubectl get pods -n $ns --show-labels}
- {name: a namespace without pods, steps: [service: lonely], ask: svc/lonely, cause: "*namespace $ns has no pods.", remedy: start pods with the labels app=lonely}
- {name: the pods are in another namespace, steps: [namespace: $ns-b, make: [pod/far, {metadata: {namespace: $ns-b}}], service: far], ask: svc/far, cause: "*the pods with app=far are in $ns-b.", remedy: make the Service in namespace $ns-b*}
- {name: pods of other namespaces are not told to who may not see them, steps: [namespace: $ns-b, make: [pod/hid, {metadata: {namespace: $ns-b}}], service: hid], ask: svc/hid,
   rights: [{apiGroups: [""], resources: [services, pods], verbs: [get, list]}], cause: "*has no pods.", remedy: "*", hides: [$ns-b]}
- {name: a Deployment scaled to nothing, steps: [make: [deployment/web, {spec: {replicas: 0}}], *svc], ask: svc/web, mends: true, result: waiting,
   cause: "Service web has no pods, because Deployment web is scaled to 0.", remedy: kubectl scale deployment/web -n $ns --replicas=1}
- {name: a StatefulSet scaled to nothing, steps: [make: [statefulset/web, {spec: {replicas: 0}}], *svc], ask: svc/web, result: waiting, cause: "*StatefulSet web is scaled to 0.", remedy: kubectl scale statefulset/web*}
- {name: a Deployment that can make no pods, steps: [make: [deployment/web, {pod: {serviceAccountName: lost}}], *svc], ask: svc/web, cause: "*lost*", remedy: "*", finds: [selects the pods of Deployment web]}
- {name: all pods have ended, steps: [*placed, status: [pod/web, {phase: Succeeded}], *svc], ask: svc/web, cause: All pods of Service web have ended., remedy: kubectl get pods -n $ns -l app=web}
- {name: its pod has no image, steps: [*placed, *pull, *svc], ask: svc/web, cause: "*app:1*", remedy: "*", finds: [no pod of Service web is ready]}
- {name: its pod fits no node, steps: [make: [pod/web, {pod: {nodeSelector: {disk: gold}}}], *svc], ask: svc/web, cause: "*node*", remedy: "*", finds: [no pod of Service web is ready]}
- {name: one pod of two is enough, steps: [*web, make: [pod/slow, {metadata: {labels: {app: web}}, hollow: {ready: "false"}}], *svc], ask: svc/web, finds: [1 of 2 pods, "not ready: slow"]}
- {name: pods that are published though not ready, steps: [make: [pod/web, {hollow: {ready: "false"}}], service: [web, {publishNotReadyAddresses: true}]], ask: svc/web, finds: [has the endpoints]}
- {name: a wrong targetPort, steps: [*http, *svc], ask: svc/web, mends: true, cause: "Service web sends port 80 to 80/TCP, but its pods declare 8080.", remedy: "*targetPort*8080*"}
- {name: a port for metrics is not offered as the target, steps: [make: [pod/web, {container: {ports: [{name: metrics, containerPort: 9090}]}}], *svc], ask: svc/web, finds: [need not]}
- {name: the ports of a pod that is starting are not judged, steps: [make: [pod/web, {pod: {nodeName: by-hand}, container: {ports: [{containerPort: 9090}]}}], *svc], ask: svc/web,
   result: waiting, cause: "Pod web is on its way*", remedy: "*--watch"}
- {name: a right targetPort, steps: [*http, service: [web, {ports: [{port: 80, targetPort: 8080}]}]], ask: svc/web}
- {name: a right name of a port, steps: [*http, service: [web, {ports: [{port: 80, targetPort: http}]}]], ask: svc/web}
- {name: a further port need not be declared, steps: [*http, service: [web, {ports: [{name: a, port: 8080}, {name: b, port: 9090}]}]], ask: svc/web, finds: [need not]}
- {name: an unknown name of a port, steps: [*http, service: [web, {ports: [{port: 80, targetPort: web}]}]], ask: svc/web, mends: true, cause: "*web/TCP, but no container of its pods has a port of that name.", remedy: '*"http"*'}
- {name: a name where no port is declared, steps: [*web, service: [web, {ports: [{port: 80, targetPort: http}]}]], ask: svc/web, cause: "*a port of that name.", remedy: set targetPort to the number*}
- {name: the wrong protocol, steps: [*http, service: [web, {ports: [{port: 8080, protocol: UDP}]}]], ask: svc/web, mends: true, cause: "*8080/UDP, but its pods have that port for TCP.", remedy: "*protocol*"}
- {name: the wrong protocol of a named port, steps: [*http, service: [web, {ports: [{port: 80, targetPort: http, protocol: UDP}]}]], ask: svc/web, cause: "*that port for TCP.", remedy: "*protocol*"}
- {name: headless, steps: [*http, service: [web, {clusterIP: None, ports: [{port: 80, targetPort: 8080}]}]], ask: svc/web, finds: [is headless, clients must use port 8080]}
- {name: headless without ports, steps: [*web, service: [web, {clusterIP: None, ports: null}]], ask: svc/web}
- {name: left to another proxy, steps: [*web, *svc, patch: [svc/web, {metadata: {labels: {service.kubernetes.io/service-proxy-name: mesh}}}]], ask: svc/web, mends: true, cause: "*left to the proxy mesh*", remedy: kubectl label*}
- {name: no selector and no endpoints, steps: [*bare], ask: svc/db, cause: "Service db has no selector, and nobody has given it endpoints.", remedy: give it a selector*}
- {name: a forgotten selector, steps: [make: deployment/db, *bare], ask: svc/db, mends: true, cause: "*has no selector*", remedy: kubectl set selector service/db -n $ns app=db}
- {name: endpoints by hand, steps: [*bare, apply: *slice], ask: svc/db, finds: [192.0.2.7]}
- {name: endpoints by hand that are not ready, steps: [*bare, apply: {<<: *slice, endpoints: [{addresses: [192.0.2.7], conditions: {ready: false}}]}], ask: svc/db, cause: "*none of the endpoints*", remedy: kubectl get endpointslices*}
- {name: endpoints by hand with another name of the port, steps: [*bare, apply: {<<: *slice, ports: [{name: sql, port: 80}]}], ask: svc/db, mends: true, cause: '*no TCP port named ""*', remedy: "*sql*"}
- {name: a name of the world, steps: [service: [db, {type: ExternalName, externalName: example.com}]], ask: svc/db, finds: [another name for example.com]}
- {name: an address as ExternalName, steps: [service: [db, {type: ExternalName, externalName: 192.0.2.7}]], ask: svc/db, cause: "*not for an address.", remedy: give it a DNS name*}
- {name: an ExternalName that is too short, steps: [*web, *svc, service: [db, {type: ExternalName, externalName: web.$ns}]], ask: svc/db, mends: true, cause: "*does not complete to web.$ns.svc.cluster.local.", remedy: kubectl patch*}
- {name: an ExternalName of no Service, steps: [service: [db, {type: ExternalName, externalName: web.$ns.svc.cluster.local}]], ask: svc/db, cause: "*has no Service web.", remedy: kubectl get services -n $ns}
- {name: an ExternalName of a broken Service, steps: [*http, *svc, service: [db, {type: ExternalName, externalName: web.$ns.svc.cluster.local}]], ask: svc/db, cause: Service web sends port 80*, remedy: "*"}
- {name: a new load balancer, steps: [*web, *balanced], ask: svc/web, result: waiting, cause: "*waits for the address*", remedy: "*--watch"}
- {name: nobody makes load balancers, steps: [*web, *balanced], ask: svc/web, later: 60, mends: true, cause: "*no controller has answered.", remedy: "*NodePort*"}
- {name: an unknown class of load balancer, steps: [*web, service: [web, {type: LoadBalancer, loadBalancerClass: example.com/lb}]], ask: svc/web, later: 60, cause: "*its class example.com/lb.", remedy: "*replace --force*", mends: {cause: "*no controller has answered.", remedy: "*"}}
- {name: the pool is used up, steps: [*web, *balanced, event: [svc/web, SyncLoadBalancerFailed, "Error syncing load balancer: the pool has no address"]], ask: svc/web, cause: "*from a load balancer: the pool has no address.", remedy: kubectl describe*}
- {name: an address that cannot be had, steps: [*web, service: [web, {type: LoadBalancer, loadBalancerIP: 192.0.2.9}], event: [svc/web, SyncLoadBalancerFailed, 192.0.2.9 is not in the pool]], ask: svc/web, cause: "*not in the pool.", remedy: "*loadBalancerIP*null*"}
- {name: a load balancer with its address, steps: [*web, *balanced, status: [svc/web, {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}]], ask: svc/web, finds: [has 192.0.2.1]}

- {name: an Ingress that is well, steps: [*web, *svc, ingress: shop], ask: ingress/shop, finds: [reached at 192.0.2.1]}
- {name: an Ingress of the class nginx, steps: [*web, *svc, ingress: [shop, {spec: {ingressClassName: nginx}}]], ask: ingress/shop, mends: true, cause: "Ingress shop names the class nginx, which does not exist.", remedy: "*navarch*"}
- {name: an Ingress with the annotation of a class, steps: [*web, *svc, ingress: [shop, {address: false, spec: {ingressClassName: null}, metadata: {annotations: {kubernetes.io/ingress.class: nginx}}}]], ask: ingress/shop,
   cause: "*class nginx*", remedy: "*null*", mends: {result: waiting, cause: "*waits for its address.", remedy: "*"}}
- {name: an Ingress without a class, steps: [*web, *svc, ingress: [shop, {spec: {ingressClassName: null}}]], ask: ingress/shop, cause: "*no class, and none is the default.", remedy: "*navarch*"}
- {name: a typo in the name of the Service, steps: [*web, *svc, ingress: [shop, {backend: {service: {name: webb, port: {number: 80}}}}]], ask: ingress/shop, mends: true, cause: "*Service webb, which does not exist: there is web.", remedy: kubectl patch*}
- {name: an Ingress to no Service, steps: [ingress: [shop, {backend: {service: {name: nowhere, port: {number: 80}}}}]], ask: ingress/shop, cause: "*nowhere, which does not exist.", remedy: kubectl get services -n $ns}
- {name: an Ingress to a Service of another namespace, steps: [ingress: [shop, {backend: {service: {name: kubernetes, port: {number: 443}}}}]], ask: ingress/shop, cause: "*but in default.", remedy: make the Ingress in namespace default}
- {name: an Ingress to the port of the pods, steps: [*http, service: [web, {ports: [{name: a, port: 9, targetPort: http}, {name: b, port: 81, targetPort: 8080}]}], ingress: [shop, {backend: {service: {name: web, port: {number: 8080}}}}]], ask: ingress/shop, mends: true, cause: "*port 8080 of Service web, which has only 9, 81.", remedy: "*81*"}
- {name: an Ingress to an unknown name of a port, steps: [*web, *svc, ingress: [shop, {backend: {service: {name: web, port: {name: http}}}}]], ask: ingress/shop, cause: "*port http of Service web*", remedy: "*80*"}
- {name: a default backend that is missing, steps: [*web, *svc, ingress: [shop, {spec: {defaultBackend: {service: {name: wb, port: {number: 80}}}}}]], ask: ingress/shop, mends: true, cause: "*there is web.", remedy: "*defaultBackend*"}
- {name: an Ingress to a resource, steps: [ingress: [shop, {backend: {resource: {apiGroup: example.com, kind: Bucket, name: b}}}]], ask: ingress/shop, cause: "*only to Services.", remedy: kubectl edit*}
- {name: an Ingress follows to the selector, steps: [*web, service: [web, {selector: {app: wbe}}], ingress: shop], ask: ingress/shop, mends: true, cause: Service web selects*, remedy: kubectl set selector*}
- {name: an Ingress follows to the pod, steps: [*placed, *pull, *svc, ingress: shop], ask: ingress/shop, cause: "*app:1*", remedy: "*", finds: [Ingress shop sends to Service web]}
- {name: an Ingress needs no load balancer of its backend, steps: [*web, *balanced, ingress: shop], ask: ingress/shop}
- {name: an Ingress with a good certificate, steps: [*web, *svc, certificate: shop-tls, ingress: [shop, *tls]], ask: ingress/shop, finds: [shows the certificate]}
- {name: an Ingress without its Secret, steps: [*web, *svc, ingress: [shop, *tls]], ask: ingress/shop, mends: true, cause: "*Secret shop-tls, which does not exist.", remedy: kubectl create secret tls shop-tls*}
- {name: a typo in the name of the Secret, steps: [*web, *svc, certificate: shoptls, ingress: [shop, *tls]], ask: ingress/shop, mends: true, cause: "*there is shoptls.", remedy: "*secretName*"}
- {name: a Secret that is about to be issued, steps: [*web, *svc, ingress: [shop, {<<: *tls, metadata: {annotations: {navarch.io/issue-certificate: "true"}}}]], ask: ingress/shop, result: waiting, cause: "*to be issued.", remedy: "*"}
- {name: an Ingress with an expired certificate, steps: [*web, *svc, certificate: [shop-tls, {until: -1}], ingress: [shop, *tls]], ask: ingress/shop, cause: The certificate in Secret shop-tls expired*, remedy: "*"}
- {name: an Ingress with another host's certificate, steps: [*web, *svc, certificate: [shop-tls, {hosts: [blog.example.com]}], ingress: [shop, *tls]], ask: ingress/shop, mends: true, cause: "*is for blog.example.com, and Ingress shop uses it for shop.example.com.", remedy: "*"}
- {name: a key that the proxy cannot use, steps: [*web, *svc, certificate: [shop-tls, {key: ed25519}], ingress: [shop, *tls]], ask: ingress/shop, cause: "*cannot use Secret*RSA*", remedy: "*"}
- {name: a TLS host without a rule, steps: [*web, *svc, certificate: shop-tls, ingress: [shop, {<<: *tls, host: other.example.com}]], ask: ingress/shop, cause: "*no rule serves the TLS host shop.example.com.", remedy: kubectl edit*}
- {name: an older Ingress has the path, steps: [*web, *svc, ingress: first, ingress: second], ask: ingress/second, cause: "*belongs to the older Ingress $ns/first.", remedy: kubectl edit*}
- {name: the older Ingress is well, steps: [*web, *svc, ingress: first, ingress: second], ask: ingress/first}
- {name: a password file that is missing, steps: [*web, *svc, ingress: [shop, {metadata: {annotations: {nginx.ingress.kubernetes.io/auth-type: basic, nginx.ingress.kubernetes.io/auth-secret: users}}}]], ask: ingress/shop, cause: "*all requests get 503*users*", remedy: "*"}
- {name: an Ingress that no controller takes, steps: [*web, *svc, ingress: [shop, {address: false}]], ask: ingress/shop, later: 60, cause: "*navarch.io/ingress has not answered.", remedy: navarch status}
- {name: an Ingress whose controller complains, steps: [*web, *svc, ingress: [shop, {address: false}], event: [ingress/shop, FailedDeployModel, no subnets]], ask: ingress/shop, cause: "*has no address: no subnets.", remedy: "*"}
- {name: a class that came after the Ingress, steps: [*web, *svc, ingress: [shop, {address: false}], event: [ingress/shop, NoIngressController, there is no ingress class]], ask: ingress/shop, later: 60, cause: "*has not answered.", remedy: navarch status}
- two: &two {service: [web, {ports: [{name: a, port: 80, targetPort: http}, {name: b, port: 443, targetPort: https}]}]}
- {name: an Ingress is not concerned by another port, steps: [*http, *two, ingress: shop], ask: ingress/shop}
- {name: an Ingress follows to its own port, steps: [*http, *two, ingress: [shop, {backend: {service: {name: web, port: {name: b}}}}]], ask: ingress/shop, cause: Service web sends port 443 *, remedy: "*"}
- {name: an Ingress asks a cert-manager that is not there, steps: [*web, *svc, certificate: shoptls, ingress: [shop, {<<: *tls, metadata: {annotations: {cert-manager.io/cluster-issuer: acme}}}]], ask: ingress/shop, cause: "*which is not installed.", remedy: install cert-manager*}
- {name: an Ingress is not sent to the port for metrics, steps: [*web, service: [web, {ports: [{name: metrics, port: 9090}, {name: http, port: 81}]}], ingress: shop], ask: ingress/shop, cause: "*only 9090, 81.", remedy: '*{"number":81}*'}
- {name: an Ingress is not sent to any of several ports, steps: [*web, service: [web, {ports: [{name: admin, port: 9090}, {name: shop, port: 81}]}], ingress: shop], ask: ingress/shop, cause: "*only 9090, 81.", remedy: kubectl edit ingress/shop*}
- {name: a port for metrics is not offered for an unknown name, steps: [make: [pod/web, {container: {ports: [{name: metrics, containerPort: 9090}]}}], service: [web, {ports: [{port: 80, targetPort: http}]}]], ask: svc/web, cause: "*a port of that name.", remedy: set targetPort to the number*}
- {name: a load balancer for some clients does not become a NodePort, steps: [*web, service: [web, {type: LoadBalancer, loadBalancerSourceRanges: [192.0.2.0/24]}]], ask: svc/web, later: 60, cause: "*no controller has answered.", remedy: install a controller*}
- {name: cert-manager would issue for the same hosts again, steps: [*web, *svc, certificate: [shop-tls, {hosts: [blog.example.com]}], patch: [secret/shop-tls, {metadata: {annotations: {cert-manager.io/certificate-name: blog}}}], ingress: [shop, *tls]],
   ask: ingress/shop, cause: "*is for blog.example.com*", remedy: "kubectl edit certificate.cert-manager.io/blog -n $ns  # dnsNames"}
