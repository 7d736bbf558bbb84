chapter: Operating a cluster
title: Users, and what they may do
cluster: simulated
text: |
  Kubernetes keeps no list of users. A certificate or a token says who somebody is, and at first they may do nothing.
  A Role lists verbs on resources, such as "list pods". A RoleBinding gives a role to users, in one namespace. This is
  called RBAC. Rights only add up: no rule can take one away.

  You are the administrator, so you may try things as somebody else:

    kubectl get pods --as kim
    kubectl auth can-i --list --as kim
    kubectl get rolebindings -o wide
    kubectl describe roles
task: kim has joined the support team. Let kim list pods and read their logs, but neither delete pods nor read Secrets.
afterwards: Programs in pods get their rights in the same way. Their user is a ServiceAccount.
values: {user: kim, resources: "pods, pods/log", kind: Role, role: support}
setup:
  - create: |
      apiVersion: v1
      kind: Pod
      metadata: {name: web}
      spec: {containers: [{name: web, image: nginx}]}
      ---
      apiVersion: rbac.authorization.k8s.io/v1
      kind: Role
      metadata: {name: support}
      rules: [{apiGroups: [""], resources: [{{resources}}], verbs: [get, list, watch]}]
      ---
      apiVersion: rbac.authorization.k8s.io/v1
      kind: RoleBinding
      metadata: {name: support}
      subjects: [{kind: User, name: {{user}}}]
      roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{kind}}, name: {{role}}}
goals:
  - {goal: rights, user: kim, may: [list pods, get pods, get pods/log], may_not: [delete pods, get secrets, list secrets]}
hints:
  - |
    Three things have to fit: the user in the binding, the role that it names, and the rules of that role.

      kubectl get rolebindings -o wide
      kubectl describe role support
  - |
    Ask about what kim needs. The answer names the role that allows it, or one that would. Is it the right one?

      navarch why forbidden list pods --as kim
      kubectl logs web --as kim 2>&1 | navarch why forbidden -
faults:
  - name: wrong-user
    values: {user: Kim}
    symptom: may not list pods
    hint: The binding is for Kim with a capital, who is somebody else. `kubectl create rolebinding` makes another.
    solution: &rebind
      - kubectl delete rolebinding support
      - kubectl create rolebinding support --role=support --user=kim
  - name: no-logs
    values: {resources: pods}
    symptom: may not get pods/log
    hint: Logs are a resource of their own, pods/log. Add it with `kubectl edit role support`.
    solution:
      - kubectl patch role support --type=json -p '[{"op":"add","path":"/rules/0/resources/-","value":"pods/log"}]'
  - name: too-much
    values: {kind: ClusterRole, role: cluster-admin}
    symptom: may get secrets
    hint: The binding gives kim cluster-admin. A binding's role cannot be changed, so delete it and make it anew.
    solution: *rebind
