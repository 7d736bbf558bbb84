# TLS Secrets, signing requests, and cert-manager's objects as its controllers would write them.
- uses: &uses {ingress: [shop, {spec: {tls: [{hosts: [shop.example.com], secretName: tls}]}}]}
  approve: &approve {run: kubectl certificate approve $ns}
  ready: &ready {status: {conditions: [{type: Ready, status: "True"}]}}
  issuer: &issuer {custom: [Issuer/acme, *ready]}
  spec: &spec {secretName: tls, issuerRef: {name: acme}}
  issuing: &issuing {custom: [Certificate/shop, {spec: *spec, status: {conditions: [{type: Ready, status: "False"}, {type: Issuing, status: "True", message: no Secret yet}]}}]}
  done: &done {custom: [Certificate/shop, {spec: *spec, <<: *ready}]}
  request: &request {custom: [CertificateRequest/shop-1, {status: {conditions: [{type: Approved, status: "True"}, {type: Ready, status: "False", reason: Pending, message: order pending}]}}, certificate/shop]}
  order: &order {custom: [Order/shop-1, {status: {state: pending}}, certificaterequest/shop-1]}
  challenge: &challenge {custom: [Challenge/shop-1, {spec: {type: HTTP-01, dnsName: shop.example.com, token: abc}, status: {state: pending, reason: wrong status code 404}}, order/shop-1]}

- {name: a good certificate, steps: [certificate: tls, *uses], ask: secret/tls, finds: [valid until, fits shop.example.com]}
- {name: a Secret without a certificate, steps: [apply: {apiVersion: v1, kind: Secret, metadata: {name: pw}, stringData: {a: b}}], ask: secret/pw}
- {name: expired, steps: [certificate: [tls, {until: -1}]], ask: secret/tls, mends: true, cause: The certificate in Secret tls expired at *, remedy: kubectl create secret tls tls*}
- {name: not valid yet, steps: [certificate: [tls, {from: 2}]], ask: secret/tls, cause: "*is not valid before*", remedy: "*"}
- {name: about to expire, steps: [certificate: [tls, {until: 3}]], ask: secret/tls, finds: [that is soon]}
- {name: an expired certificate in the chain, steps: [certificate: [tls, {chain: {until: -1}}]], ask: secret/tls, cause: Certificate 2 of the chain*, remedy: "*"}
- {name: another's key, steps: [certificate: [tls, {key: other}]], ask: secret/tls, mends: true, cause: "*private key does not match public key.", remedy: "*", hides: [PRIVATE]}
- {name: key and certificate are switched, steps: [certificate: [tls, {key: switched}]], ask: secret/tls, cause: "*may have been switched.", remedy: "*"}
- {name: an empty Secret, steps: [certificate: [tls, {key: empty}]], ask: secret/tls, cause: "*failed to find any PEM data*", remedy: "*"}
- {name: another host, steps: [certificate: [tls, {hosts: [example.com]}], *uses], ask: secret/tls, cause: "*Ingress shop uses it for shop.example.com.", remedy: "*"}
- {name: a wildcard, steps: [certificate: [tls, {hosts: ["*.example.com"]}], *uses], ask: secret/tls}
- {name: a wildcard stands for one label, steps: [certificate: [tls, {hosts: ["*.com"]}], *uses], ask: secret/tls, cause: "*uses it for shop.example.com.", remedy: "*"}
- {name: only a common name, steps: [certificate: [tls, {hosts: []}], *uses], ask: secret/tls, cause: "*no alternative names*", remedy: "*"}
- {name: a certificate that the cluster issued, steps: [certificate: [tls, {until: -1}], patch: [secret/tls, {metadata: {labels: {navarch.io/issued: "true"}}}]], ask: secret/tls, cause: "*expired*", remedy: kubectl delete secret/tls -n $ns}
- {name: a certificate of cert-manager is not deleted, steps: [certificate: [tls, {until: -1}], patch: [secret/tls, {metadata: {annotations: {cert-manager.io/certificate-name: shop}}}]], ask: secret/tls, cause: "*expired*", remedy: cmctl renew shop -n $ns}

- {name: a request that nobody has approved, steps: [request: $ns], ask: csr/$ns, mends: true, cause: Nobody has approved CertificateSigningRequest $ns., remedy: kubectl certificate approve $ns, finds: ["known as CN=jane,O=dev"]}
- {name: a request whose name is an option, steps: [request: --server=$ns], ask: csr/--server=$ns, mends: true, cause: Nobody has approved*, remedy: kubectl certificate approve csr/--server=$ns}
- {name: a request whose name is not safe in a shell, steps: [request: $ns;false], ask: csr/$ns;false, mends: true, cause: Nobody has approved*, remedy: kubectl certificate approve '$ns;false'}
- {name: a request that was denied, steps: [request: $ns, run: kubectl certificate deny $ns], ask: csr/$ns, cause: "*was denied*", remedy: make a new request*}
- {name: a request that its signer will refuse, steps: [request: [$ns, {usages: [server auth]}]], ask: csr/$ns, cause: "*will refuse*server auth.", remedy: "*"}
- {name: a request that its signer has refused, steps: [request: [$ns, {usages: [server auth]}], *approve], ask: csr/$ns, cause: "* refuses *server auth.", remedy: "*"}
- {name: a signer that does not exist, steps: [request: [$ns, {signerName: example.com/mine}], *approve], ask: csr/$ns, later: 60, cause: "*no signer answers*", remedy: start the controller*}
- {name: a request whose certificate has expired, steps: [request: [$ns, {expirationSeconds: 600}], *approve], ask: csr/$ns, later: 3600, cause: "*expired at*", remedy: "*"}

- {name: a Certificate that is ready, steps: [*issuer, certificate: tls, *done], ask: certificate/shop}
- {name: no issuer, steps: [*issuing], ask: certificate/shop, cause: "Certificate shop names Issuer acme, which does not exist.", remedy: kubectl get issuers*}
- {name: a ClusterIssuer was meant, steps: [custom: [ClusterIssuer/acme, *ready], certificate: tls, *done], ask: certificate/shop, mends: true, cause: "*there is ClusterIssuer acme.", remedy: "*"}
- {name: a typo in the issuer, steps: [custom: [Issuer/acme2, *ready], certificate: tls, *done], ask: certificate/shop, mends: true, cause: "*there is Issuer acme2.", remedy: "*"}
- {name: an issuer that is not ready, steps: [custom: [Issuer/acme, {status: {conditions: [{type: Ready, status: "False", message: invalid email}]}}], *issuing], ask: certificate/shop, cause: "*is not ready: invalid email.", remedy: kubectl describe issuer.cert-manager.io/acme*}
- {name: cert-manager does not run, steps: [*issuer, custom: [Certificate/shop, {spec: *spec}]], ask: certificate/shop, later: 60, cause: "*has not looked at Certificate shop.", remedy: "*"}
- {name: a Certificate that is being issued, steps: [*issuer, *issuing], ask: certificate/shop, result: waiting, cause: "*is being issued*", remedy: "*"}
- {name: a denied CertificateRequest, steps: [*issuer, *issuing, custom: [CertificateRequest/shop-1, {status: {conditions: [{type: Denied, status: "True", message: by policy}]}}, certificate/shop]], ask: certificate/shop, cause: "*was denied: by policy.", remedy: "*"}
- {name: an order that has failed, steps: [*issuer, *issuing, *request, custom: [Order/shop-1, {status: {state: errored, reason: rate limited}}, certificaterequest/shop-1]], ask: certificate/shop, cause: "*is errored: rate limited.", remedy: "*"}
- {name: a new challenge, steps: [*issuer, *issuing, *request, *order, *challenge], ask: certificate/shop, result: waiting, cause: "*has yet to prove*", remedy: "*"}
- {name: a challenge that does not get through, steps: [*issuer, *issuing, *request, *order, *challenge], ask: certificate/shop, later: 600, cause: "*cannot prove that shop.example.com is yours: wrong status code 404.", remedy: navarch why url http://shop.example.com/.well-known/acme-challenge/abc}
- {name: a Certificate whose Secret is gone, steps: [*issuer, *done], ask: certificate/shop, cause: "*its Secret tls is not there.", remedy: "*"}
- {name: an expired Secret follows to its issuer, steps: [*issuing, certificate: [tls, {until: -1}]], ask: secret/tls, cause: "*Issuer acme, which does not exist.", remedy: "*", finds: [expired at]}
- {name: an Ingress follows to its Certificate, steps: [make: pod/web, service: web, *issuing, ingress: [shop, {host: shop.example.com, spec: {tls: [{secretName: tls}]}}]], ask: ingress/shop, cause: "*Issuer acme, which does not exist.", remedy: "*"}
- {name: an Ingress that cert-manager has not seen, steps: [make: pod/web, service: web, *issuer, ingress: [shop, {host: shop.example.com, metadata: {annotations: {cert-manager.io/issuer: acme}}, spec: {tls: [{secretName: tls}]}}]], ask: ingress/shop, later: 60, cause: "*cert-manager has not made it.", remedy: kubectl get pods -A*}

# A pod's Secret that something is to make.
- pod: &pod {make: [pod/web, {pod: {nodeName: by-hand}}]}
  lacks: &lacks {container: [pod/web, {state: {waiting: {reason: CreateContainerConfigError, message: 'secret "tls" not found'}}}]}
  certgen: &certgen {args: [create, --secret-name=tls]}
  open: &open {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
  kind: &kind {apply: {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: externalsecrets.external-secrets.io}, spec: {group: external-secrets.io, scope: Namespaced, names: {kind: ExternalSecret, plural: externalsecrets}, versions: [{name: v1beta1, served: true, storage: true, schema: *open}]}}}
- {name: a pod follows to its Certificate, steps: [*pod, *lacks, *issuing], ask: pod/web, cause: "*Issuer acme, which does not exist.", remedy: "*", finds: ["needs Secret tls, which Certificate shop is to make"]}
- {name: a pod waits for the Job that makes its Secret, steps: [*pod, *lacks, make: [job/certgen, {container: *certgen, hollow: {run-seconds: inf}}]], ask: pod/web, result: waiting, cause: Job certgen is on its way*, remedy: "*"}
- {name: a Job that is complete makes no Secret, steps: [*pod, *lacks, make: [job/certgen, {container: *certgen}]], ask: pod/web, cause: '*Secret "tls" not found.', remedy: kubectl create secret*}
- {name: a pod follows to its ExternalSecret, steps: [*pod, *lacks, *kind, apply: {apiVersion: external-secrets.io/v1beta1, kind: ExternalSecret, metadata: {name: vault}, spec: {target: {name: tls}}}], ask: pod/web, cause: "*which ExternalSecret vault is to make.", remedy: kubectl describe externalsecret*}
