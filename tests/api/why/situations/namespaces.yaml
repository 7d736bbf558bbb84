# Namespaces that do not go, and APIServices. No extension server here has an endpoint beyond the loopback address.
- held: &held {apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: notes, finalizers: [example.com/keep]}}}
  go: &go {delete: namespace/$ns}
  api: &api {apply: {apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1.$ns.example.com},
    spec: {group: $ns.example.com, version: v1, groupPriorityMinimum: 100, versionPriority: 1, insecureSkipTLSVerify: true, service: {namespace: $ns, name: api, port: 1}}}}

- {name: a namespace that is active, ask: namespace/$ns, finds: [is active]}
- {name: an object has its time, steps: [*held, *go], ask: namespace/$ns, result: waiting, cause: ConfigMap notes is being deleted*, remedy: "*"}
- {name: an object with a finalizer, steps: [*held, *go], ask: namespace/$ns, later: 60, mends: gone, cause: ConfigMap notes*finalizer example.com/keep., remedy: kubectl patch configmap/notes -n $ns*}
- {name: an object of another group, steps: [make: [deployment/web, {metadata: {finalizers: [example.com/keep]}, spec: {replicas: 0}}], *go], ask: namespace/$ns, later: 60, cause: Deployment web*example.com/keep., remedy: "*"}
- {name: a custom resource whose operator is gone, steps: [custom: [Issuer/acme, {}], patch: [issuer/acme, {metadata: {finalizers: [example.com/keep]}}], *go], ask: namespace/$ns, later: 60, cause: Issuer acme*example.com/keep., remedy: "*"}
- {name: a pod that does not end, steps: [make: [pod/web, {pod: {nodeName: by-hand}}], *go], ask: namespace/$ns, later: 300, cause: "*web*", remedy: "*", finds: [goes after Pod web]}
- {name: a finalizer of the namespace's metadata, steps: [patch: [namespace/$ns, {metadata: {finalizers: [example.com/keep]}}], *go], ask: namespace/$ns, later: 60, mends: gone, cause: Namespace $ns*example.com/keep., remedy: "*"}
- {name: a finalizer of the namespace's spec, steps: [apply: {apiVersion: v1, kind: Namespace, metadata: {name: $ns-b}, spec: {finalizers: [example.com/keep]}}, delete: namespace/$ns-b], ask: namespace/$ns-b, later: 60, mends: gone, cause: "*from its spec.finalizers.", remedy: "*/finalize*"}
- {name: an APIService holds a namespace up, steps: [*api, wait: [apiservice/v1.$ns.example.com, {status: {conditions: [{status: "False"}]}}], *go], ask: namespace/$ns, mends: gone,
   cause: Namespace $ns cannot be emptied while APIService v1.$ns.example.com is not available., remedy: kubectl delete apiservice/v1.$ns.example.com}

- {name: an APIService of the server itself, ask: apiservice/v1.apps, finds: [the API server itself]}
- {name: an APIService without its Service, steps: [*api], ask: apiservice/v1.$ns.example.com, cause: "*Service $ns/api, which does not exist.", remedy: kubectl delete*}
- {name: an APIService with a wrong port, steps: [service: api, *api], ask: apiservice/v1.$ns.example.com, cause: "*which has only 80.", remedy: "*", mends: {cause: Service api selects*, remedy: "*"}}
- {name: an APIService follows to its Deployment, steps: [make: [deployment/api, {spec: {replicas: 0}}], service: [api, {ports: [{port: 1}]}], *api], ask: apiservice/v1.$ns.example.com, cause: "*scaled to 0.", remedy: "*"}
- {name: an extension server that does not answer, steps: [service: [api, {type: ExternalName, externalName: localhost}], *api], ask: apiservice/v1.$ns.example.com, cause: The server behind*is not available*, remedy: "*"}
