chapter: The way in, and data
title: Volumes that outlive their pod
cluster: simulated
text: |
  What a container writes is gone with it. To keep files, a pod mounts a PersistentVolumeClaim: a request for so much
  disk of some storage class. The class makes a PersistentVolume, and the claim is bound to it. Pods may then come and
  go. Each cluster has its own classes, and a claim that names none gets the default one.

    kubectl get pods,pvc,pv,storageclasses
    kubectl describe pvc

  Most of a claim cannot be changed. To have another, delete it and make it anew. Here is a plain one:

    cat {{files}}/claim.yaml
task: Deployment notes keeps its files at /data, and is not well. Get it running, with a claim at that path.
afterwards: Delete the pod, and see with `kubectl get pvc` that its successor has the same volume.
values: {claim: notes, class: standard, mode: ReadWriteOnce, replicas: "1"}
files:
  claim.yaml: |
    apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: notes
    spec:
      accessModes: [ReadWriteOnce]     # one node at a time
      resources:
        requests:
          storage: 1Gi
setup:
  - create: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: {{claim}}}
      spec: {storageClassName: {{class}}, accessModes: [{{mode}}], resources: {requests: {storage: 1Gi}}}
      ---
      apiVersion: apps/v1
      kind: Deployment
      metadata: {name: notes}
      spec:
        replicas: {{replicas}}
        strategy: {type: Recreate}
        selector: {matchLabels: {app: notes}}
        template:
          metadata: {labels: {app: notes}}
          spec:
            containers: [{name: notes, image: nginx, volumeMounts: [{name: data, mountPath: /data}]}]
            volumes: [{name: data, persistentVolumeClaim: {claimName: notes}}]
goals:
  - {goal: runs, deployment: notes}
  - {goal: keeps, deployment: notes, path: /data}
hints:
  - |
    A pod gets no node until its claim can be had. Is there a claim notes, is it Bound, and who uses it?

      kubectl describe pvc
  - |
    This follows the Deployment to its pod, and the pod to its claim:

      navarch why deployment notes
faults:
  - name: class-of-a-cloud
    values: {class: gp2}
    symptom: no node takes it
    hint: The claim asks for gp2, a class that clusters on AWS have. Delete it, and apply the plain one.
    solution: [kubectl delete pvc notes, "kubectl apply -f {{files}}/claim.yaml"]
  - name: no-claim
    values: {claim: note}
    symptom: no node takes it
    hint: The pod wants the claim notes, and there is only an unused one called note. Apply the plain one.
    solution: ["kubectl apply -f {{files}}/claim.yaml", kubectl delete pvc note]
  - name: one-pod-only
    values: {mode: ReadWriteOncePod, replicas: "2"}
    symptom: no node takes it
    hint: The claim is for one pod at a time (ReadWriteOncePod), and the Deployment asks for two. Scale it to one.
    solution: [kubectl scale deployment notes --replicas=1]
