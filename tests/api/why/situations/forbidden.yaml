# `navarch why forbidden`, asked by the command itself. The steps bind the user `u$ns` unless they name another subject.
- reader: &reader {role: [Role/reader, {}]}
  bound: &bound {binding: [RoleBinding/read, Role/reader]}
  other: &other {namespace: $ns-b}
  list: &list forbidden list pods --as u$ns
  robot: &robot forbidden list pods --as system:serviceaccount:$ns:robot

- {name: an administrator, ask: forbidden delete nodes, finds: [system:masters may do everything]}
- {name: allowed by a RoleBinding, steps: [*reader, *bound], ask: *list, finds: ['may list pods in namespace $ns: allowed by RoleBinding "read/$ns" of Role "reader"']}
- {name: allowed by a group, steps: [binding: [RoleBinding/read, ClusterRole/view, {kind: Group, name: dev}]], ask: forbidden get deploy/web --as u$ns --as-group dev, finds: ['to Group "dev"']}
- {name: allowed as one of the namespace's accounts, steps: [*reader, binding: [RoleBinding/read, Role/reader, {kind: Group, name: "system:serviceaccounts:$ns"}]], ask: *robot, finds: [ServiceAccount $ns/robot may list]}
- {name: no rights at all, ask: *list, mends: true, cause: "User u$ns may not list pods in namespace $ns: no role that is bound to them allows it.", finds: [smallest role*ClusterRole view],
   remedy: kubectl create role u$ns-list-pods -n $ns --verb=list --resource=pods && kubectl create rolebinding u$ns-list-pods -n $ns --role=u$ns-list-pods --user=u$ns}
- {name: a small role is there to be bound, steps: [*reader], ask: *list, mends: true, cause: "*", remedy: kubectl create rolebinding u$ns-reader -n $ns --role=reader --user=u$ns}
- {name: the smallest role that writes, ask: forbidden delete deploy/web --as u$ns, mends: true, cause: "*delete deployments.apps web*", remedy: "*--resource=deployments.apps --resource-name=web &&*", finds: [smallest role*ClusterRole edit]}
- {name: a new object has no name, ask: forbidden create cm/notes --as u$ns, cause: "*", remedy: "*--resource=configmaps &&*"}
- {name: the name of the new role is taken, steps: [role: [Role/u$ns-list-pods, {resources: [secrets]}]], ask: *list, cause: "*", remedy: kubectl create role u$ns-list-pods-2 *}
- {name: a ServiceAccount, ask: *robot, mends: true, cause: ServiceAccount $ns/robot may not*, remedy: "*--serviceaccount=$ns:robot"}
- {name: a user whose name is not safe in a shell, ask: "forbidden list pods --as 'a; touch b'", mends: true, cause: "*", remedy: "*'--user=a; touch b'"}
- {name: a binding in another namespace, steps: [*other, binding: [RoleBinding/read, ClusterRole/view, {}, $ns-b]], ask: *list, mends: true, cause: "*RoleBinding read allows it only in namespace $ns-b.", remedy: kubectl create role u$ns-list-pods *}
- {name: a Role in another namespace, steps: [*other, role: [Role/reader, {}, $ns-b], binding: [RoleBinding/read, Role/reader, {}, $ns-b]], ask: *list, cause: "*only in namespace $ns-b.", remedy: kubectl create role *}
- {name: all namespaces, steps: [*reader, *bound], ask: forbidden list pods -A --as u$ns, mends: true, cause: "*this takes a ClusterRoleBinding.", remedy: kubectl create clusterrole *clusterrolebinding*}
- {name: nodes are in no namespace, steps: [binding: [RoleBinding/all, ClusterRole/cluster-admin]], ask: forbidden list nodes --as u$ns, cause: "*nodes in the whole cluster*takes a ClusterRoleBinding.", remedy: kubectl create clusterrole *}
- {name: a missing role whose name is an option, steps: [binding: [RoleBinding/read, Role/--server=elsewhere]], ask: *list, cause: "*which does not exist.", remedy: kubectl create role NAME -n $ns *}
- {name: a role that is missing, steps: [*bound], ask: *list, mends: true, cause: "*RoleBinding read names Role reader, which does not exist.", remedy: kubectl create role reader -n $ns --verb=list --resource=pods}
- {name: a ClusterRole was meant, steps: [binding: [RoleBinding/read, Role/view]], ask: *list, mends: true, cause: "*there is ClusterRole view.", remedy: "*--clusterrole=view*"}
- {name: a Role was meant, steps: [*reader, binding: [RoleBinding/read, ClusterRole/reader]], ask: *list, cause: "*there is Role reader.", remedy: "*--role=reader*"}
- {name: a User where a ServiceAccount was meant, steps: [*reader, binding: [RoleBinding/read, Role/reader, {name: robot}]], ask: *robot, mends: true, cause: "*is for the User robot.", remedy: "*"}
- {name: the ServiceAccount of another namespace, steps: [*reader, binding: [RoleBinding/read, Role/reader, {kind: ServiceAccount, name: robot, namespace: default}]], ask: *robot, cause: "*robot of namespace default.", remedy: "*"}
- {name: a namesake's wide role is not given, steps: [binding: [RoleBinding/all, ClusterRole/cluster-admin, {kind: ServiceAccount, name: robot, namespace: default}]], ask: *robot, cause: "*robot of namespace default.", remedy: "*-list-pods --serviceaccount*", hides: [--clusterrole=cluster-admin]}
- {name: a name in capitals, steps: [*reader, binding: [RoleBinding/read, Role/reader, {name: U$ns}]], ask: *list, cause: "*is for the User U$ns.", remedy: "*"}
- {name: a User where a Group was meant, steps: [*reader, binding: [RoleBinding/read, Role/reader, {name: dev}]], ask: forbidden list pods --as u$ns --as-group dev, cause: "*and not for the Group.", remedy: "*"}
- {name: the wrong API group, steps: [role: [Role/reader, {resources: [deployments]}], *bound], ask: forbidden list deploy --as u$ns, mends: true, cause: '*Role reader has deployments in the API group "", and they are in "apps".', remedy: "*"}
- {name: a kind in place of the resource, steps: [role: [Role/reader, {resources: [Pod]}], *bound], ask: *list, cause: '*has "Pod", and the resource is called "pods".', remedy: "*"}
- {name: a subresource, steps: [*reader, *bound], ask: forbidden get pods/log --as u$ns, mends: true, cause: "*does not include pods/log.", remedy: "*--resource=pods/log &&*"}
- {name: a misspelt subresource, steps: [role: [Role/reader, {resources: [pods/logs]}], *bound], ask: forbidden logs pod/web --as u$ns, cause: '*is called "pods/log".', remedy: "*"}
- {name: exec takes create, steps: [role: [Role/reader, {resources: [pods/exec]}], *bound], ask: forbidden exec pod/web --as u$ns, mends: true, cause: "*may not create pods/exec web*allows only get, list, watch.", remedy: "*"}
- {name: the subresource of a named object, ask: forbidden patch deploy/web/scale --as u$ns, mends: true, cause: "*", remedy: "*--resource=deployments.apps/scale --resource-name=web*"}
- {name: another verb, steps: [*reader, *bound], ask: forbidden delete pods --as u$ns, cause: "*Role reader allows only get, list, watch.", remedy: "*"}
- {name: only some names, steps: [role: [Role/reader, {resourceNames: [web]}], *bound], ask: *list, cause: "*only for the names web.", remedy: "*"}
- {name: a path, ask: forbidden get /metrics --as u$ns, mends: true, cause: User u$ns may not get /metrics*, remedy: "*--non-resource-url=/metrics*"}
- {name: impersonation, ask: forbidden impersonate users/jane --as u$ns, mends: true, cause: "*", remedy: "*--verb=impersonate --resource=users --resource-name=jane*"}
- {name: somebody asks about their own rights, rights: [{apiGroups: [""], resources: [deployments], verbs: [list]}], ask: forbidden list deploy, mends: true, cause: "User asker may not*a role of yours has deployments in the API group*", remedy: kubectl create role*, finds: [to an administrator]}
- {name: bindings are not told to who may not read them, steps: [*other, binding: [RoleBinding/hush, ClusterRole/view, {name: asker}, $ns-b]], rights: [], ask: forbidden list pods, cause: "*", remedy: "*", hides: [hush]}
- {name: the error of kubectl, steps: [*reader, *bound], ask: "refusal kubectl delete pod web -n $ns --as u$ns", mends: true, cause: "User u$ns may not delete pods web in namespace $ns: Role reader allows only*", remedy: "*"}
- {name: the error about a whole cluster, ask: "refusal kubectl get deploy -A --as system:serviceaccount:$ns:robot", cause: ServiceAccount $ns/robot may not list deployments.apps in the whole cluster*, remedy: "*"}
- {name: the error about a path, ask: "refusal kubectl get --raw /metrics --as u$ns", cause: User u$ns may not get /metrics*, remedy: "*"}
- name: the error from a log
  ask: |-
    forbidden 'err="secrets \"db\" is forbidden: User \"u$ns\" cannot get resource \"secrets\" in API group \"\" in the namespace \"$ns\""'
  cause: User u$ns may not get secrets db in namespace $ns*
  remedy: "*"
- {name: the error of a quota, steps: [apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: few}, spec: {hard: {pods: "0"}}}, wait: [quota/few, {status: {used: {pods: "0"}}}]], ask: refusal kubectl run a --image=a -n $ns,
   cause: "No right is missing: ResourceQuota few refuses it.", remedy: kubectl describe resourcequota/few -n $ns}
- {name: the error of pod security, steps: [patch: [namespace/$ns, {metadata: {labels: {pod-security.kubernetes.io/enforce: restricted}}}]], ask: refusal kubectl run a --image=a -n $ns, cause: "*level restricted:latest.", remedy: "*"}
- {name: the error of an escalation, steps: [binding: [RoleBinding/admin, ClusterRole/admin]], ask: refusal kubectl create rolebinding up --clusterrole=cluster-admin --user=a -n $ns --as u$ns, cause: Nobody may give rights*, remedy: "*"}
