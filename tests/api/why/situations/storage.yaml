# Claims and volumes.
- claim: &claim {claim: data}
  volume: &volume {volume: v$ns}
  bound: &bound {wait: [pvc/data, {status: {phase: Bound}}]}
  mounts: &mounts {volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]}
  user: &user {make: [pod/db, {pod: *mounts}]}
  runs: &runs {wait: [pod/db, {status: {phase: Running}}]}
  standard: &standard {claim: [data, {storageClassName: standard}]}
  gone: &gone {delete: pvc/data}
  released: &released {wait: [pv/v$ns, {status: {phase: Released}}]}
  grows: &grows {storage_class: [example.com/disks, {allowVolumeExpansion: true}]}
  more: &more {patch: [pvc/data, {spec: {resources: {requests: {storage: 2Gi}}}}]}
  csi: &csi {volume: [v$ns, {csi: {driver: example.com, volumeHandle: a}}]}
  driver: &driver {apply: {apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: by-hand}, spec: {drivers: [{name: example.com, nodeID: a}]}}}

- {name: an unknown class, steps: [claim: [data, {storageClassName: gp2}], *user], ask: pvc/data, mends: true, cause: "PersistentVolumeClaim data names the StorageClass gp2, which does not exist.", remedy: "*standard*replace --force*"}
- {name: a pod follows to the claim of an ephemeral volume, steps: [make: [pod/db, {pod: {volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: gp2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}]}}]], ask: pod/db, cause: "PersistentVolumeClaim db-v names the StorageClass gp2, which does not exist.", remedy: "set *standard* in the volumeClaimTemplate of pod db*"}
- {name: a claim of a StatefulSet is changed in its template, steps: [make: [statefulset/db, {spec: {volumeClaimTemplates: [{metadata: {name: v}, spec: {storageClassName: gp2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}]], ask: statefulset/db,
   cause: "*v-db-0 names the StorageClass gp2*", remedy: "set *standard*volumeClaimTemplates, then: kubectl delete statefulset/db -n $ns --cascade=orphan && kubectl delete persistentvolumeclaim/v-db-0 -n $ns && kubectl apply -f FILE"}
- {name: a pod follows to its claim, steps: [*volume, claim: [data, {size: 5Gi}], *user], ask: pod/db, mends: true, cause: No volume fits PersistentVolumeClaim data*, remedy: "*", finds: [pod db needs claim data]}
- {name: no class and no volume, steps: [claim: [data, {storageClassName: "", size: 1Pi, volumeMode: Block}]], ask: pvc/data, cause: "*no class that would make one.", remedy: "*standard*"}
- {name: a class that makes no volumes, steps: [storage_class: kubernetes.io/no-provisioner, *claim], ask: pvc/data, cause: "*its class $ns makes none.", remedy: "*"}
- {name: a typo in the class, steps: [storage_class: navarch.io/local, claim: [data, {storageClassName: $nsx}]], ask: pvc/data, mends: true, cause: "*does not exist.", remedy: '*"$ns"*'}
- {name: a claim for one pod and two that want it, steps: [claim: [data, {storageClassName: standard, accessModes: [ReadWriteOncePod]}], *user, *runs, make: [pod/second, {pod: *mounts}]],
   ask: pod/second, cause: "Pod second needs a claim that is for one pod at a time*", remedy: run one pod only*}
- {name: a claim that is bound, steps: [*volume, *claim], ask: pvc/data, finds: [is bound to volume v$ns]}
- {name: a claim waits for its first pod, steps: [*standard], ask: pvc/data, result: waiting, cause: "*when the first pod uses it*", remedy: start a pod*}
- {name: a claim whose pod fits no node, steps: [*standard, make: [pod/db, {pod: {<<: *mounts, nodeSelector: {disk: gold}}}]], ask: pvc/data, cause: "*db*node*", remedy: "*", finds: [when pod db has a node]}
- {name: a pod that goes round the scheduler, steps: [*standard, make: [pod/db, {pod: {<<: *mounts, nodeName: hollow-0}}]], ask: pvc/data, mends: true, cause: "*by its nodeName.", remedy: kubectl annotate*selected-node=hollow-0}
- {name: the chosen node is gone, steps: [storage_class: navarch.io/local, apply: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: {volume.kubernetes.io/selected-node: lost}}, spec: {storageClassName: $ns, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}],
   ask: pvc/data, mends: true, cause: "*node lost, which is gone.", remedy: "*selected-node-"}
- {name: a provisioner has its time, steps: [storage_class: example.com/disks, *claim], ask: pvc/data, result: waiting, cause: "*waits for the provisioner example.com/disks of class $ns.", remedy: "*"}
- {name: a provisioner that is absent, steps: [storage_class: example.com/disks, *claim, *user], ask: pvc/data, later: 60, mends: true, cause: "*seems not to be installed.", remedy: "*standard*"}
- {name: a driver that is installed and silent, steps: [apply: {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: $ns.example.com}, spec: {}}, storage_class: $ns.example.com, *claim], ask: pvc/data, later: 60, cause: "*is installed and does not answer.", remedy: "*"}
- {name: a provisioner of old, steps: [storage_class: kubernetes.io/glusterfs, *claim], ask: pvc/data, cause: "*Kubernetes does not have the provisioner kubernetes.io/glusterfs*", remedy: "*"}
- {name: a provisioner that refuses, steps: [storage_class: navarch.io/local, claim: [data, {volumeMode: Block}]], ask: pvc/data, cause: "*volumeMode Block is not supported.", remedy: "*"}
- {name: a source that is missing, steps: [storage_class: example.com/disks, claim: [data, {dataSource: {kind: PersistentVolumeClaim, name: old}}]], ask: pvc/data, cause: "*PersistentVolumeClaim old, which does not exist.", remedy: "*"}
- {name: a volume that is too small, steps: [*volume, claim: [data, {size: 5Gi}]], ask: pvc/data, mends: true, cause: "No volume fits PersistentVolumeClaim data: the nearest, v$ns, has 1Gi and not 5Gi.", remedy: "*"}
- {name: another access mode, steps: [*volume, claim: [data, {accessModes: [ReadWriteMany]}]], ask: pvc/data, mends: true, cause: "*allows ReadWriteOnce and not ReadWriteMany.", remedy: "*"}
- {name: another volume mode, steps: [*volume, claim: [data, {volumeMode: Block}]], ask: pvc/data, cause: "*volumeMode Filesystem and not Block.", remedy: "*"}
- {name: labels that no volume has, steps: [*volume, claim: [data, {selector: {matchLabels: {a: b}}}]], ask: pvc/data, mends: true, cause: "*lacks the labels*", remedy: "*"}
- {name: a volume of another class, steps: [*volume, claim: [data, {storageClassName: ""}]], ask: pvc/data, mends: true, cause: '*has the class "$ns" and not "".', remedy: "*"}
- {name: the nearest of two volumes, steps: [volume: [a$ns, {accessModes: [ReadOnlyMany]}], *volume, claim: [data, {size: 2Gi}]], ask: pvc/data, cause: "*the nearest, v$ns, has 1Gi and not 2Gi.", remedy: "*"}
- {name: a volume that misses twice, steps: [*volume, claim: [data, {size: 2Gi, accessModes: [ReadWriteMany]}]], ask: pvc/data, mends: true, cause: "*not 2Gi, and allows*", remedy: "*"}
- {name: the only volume is taken, steps: [*volume, *claim, *bound, claim: second], ask: pvc/second, cause: "*belongs to claim $ns/data.", remedy: make another*}
- {name: the volume is kept for a deleted claim, steps: [*volume, *claim, *bound, *gone, *released, claim: second], ask: pvc/second, mends: true, cause: "*kept for the deleted claim $ns/data.", remedy: "*claimRef*"}
- {name: a named volume that is missing, steps: [claim: [data, {volumeName: nowhere}]], ask: pvc/data, cause: "*asks for volume nowhere, which does not exist.", remedy: "*"}
- {name: a typo in the named volume, steps: [*volume, claim: [data, {volumeName: v$nsx}]], ask: pvc/data, mends: true, cause: "*there is v$ns.", remedy: "*"}
- {name: a named volume and the default class, steps: [volume: [v$ns, {storageClassName: null}], claim: [data, {volumeName: v$ns, storageClassName: null}]], ask: pvc/data, mends: true, cause: '*which has the class "" and not "standard".', remedy: "*"}
- {name: who may not see classes goes by events, steps: [claim: [data, {storageClassName: gp2}]], ask: pvc/data, rights: [{apiGroups: [""], resources: [persistentvolumeclaims, events], verbs: [get, list]}], cause: '*"gp2" not found.', remedy: "*"}
- {name: a claim that has lost its volume, steps: [*volume, *claim, *bound, delete: pv/v$ns, patch: [pv/v$ns, {metadata: {finalizers: null}}]], ask: pvc/data, cause: "*lost its volume v$ns, which is gone.", remedy: "*"}
- {name: a claim that a pod keeps, steps: [*standard, *user, *runs, *gone], ask: pvc/data, mends: gone, cause: "*stays while pod db uses it.", remedy: kubectl delete pod db -n $ns, finds: ["-n $ns\n  careful: the claim goes then"]}
- {name: a claim that a finalizer keeps, steps: [*standard, patch: [pvc/data, {metadata: {finalizers: [example.com/backup]}}], *gone], ask: pvc/data, later: 60, mends: gone, cause: "*example.com/backup.", remedy: "*"}
- {name: a volume by hand does not grow, steps: [*grows, *volume, *claim, *bound, *more], ask: pvc/data, cause: "*from 1Gi to 2Gi, but its volume was made by hand*", remedy: "*"}
- {name: a claim waits to grow, steps: [*driver, *grows, *csi, *claim, *bound, *more], ask: pvc/data, result: waiting, cause: "*waits for its driver.", remedy: "*"}
- {name: a file system waits for a pod, steps: [*driver, *grows, *csi, *claim, *bound, *more, status: [pvc/data, {conditions: [{type: FileSystemResizePending, status: "True"}]}]], ask: pvc/data, result: waiting, cause: "*when a pod mounts it.", remedy: "*"}
- {name: a claim that cannot grow, steps: [*driver, *grows, *csi, *claim, *bound, *more, status: [pvc/data, {conditions: [{type: ControllerResizeError, status: "True", message: over quota}]}]], ask: pvc/data, cause: "*and cannot: over quota.", remedy: "*"}

- {name: a volume that is available, steps: [*volume], ask: pv/v$ns, finds: [is available]}
- {name: a volume that is reserved, steps: [volume: [v$ns, {claimRef: {namespace: $ns, name: later}}]], ask: pv/v$ns, finds: [for claim $ns/later only]}
- {name: a volume that is released, steps: [*volume, *claim, *bound, *gone], ask: pv/v$ns, mends: true, cause: "*keeps the data of the deleted claim $ns/data*", remedy: "*claimRef*"}
- {name: a volume that cannot be cleaned up, steps: [volume: [v$ns, {persistentVolumeReclaimPolicy: Delete}], *claim, *bound, *gone], ask: pv/v$ns, mends: gone, cause: "*could not be cleaned up*", remedy: kubectl delete*}
- {name: a volume that its driver does not clean up, steps: [volume: [v$ns, {persistentVolumeReclaimPolicy: Delete, csi: {driver: example.com, volumeHandle: a}}], *claim, *bound, *gone], ask: pv/v$ns, later: 60, cause: "*by example.com, which does not happen.", remedy: "*"}
- {name: a volume that its claim keeps, steps: [*volume, *claim, *bound, delete: pv/v$ns], ask: pv/v$ns, mends: gone, cause: "*stays while claim $ns/data has it.", remedy: kubectl delete persistentvolumeclaim/data -n $ns}
- {name: a volume follows its claim to the pod, steps: [*volume, *claim, *user, *runs, *gone, delete: pv/v$ns], ask: pv/v$ns, cause: "*while pod db uses it.", remedy: "*"}
- {name: a volume on no node, steps: [volume: [v$ns, {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [lost]}]}]}}}]], ask: pv/v$ns, cause: No node fits the nodeAffinity*, remedy: "*"}
- {name: a claim follows to a driver that no node has, steps: [volume: [v$ns, {csi: {driver: nfs.example.com, volumeHandle: a}}], *claim], ask: pvc/data, cause: No node has the driver nfs.example.com*, remedy: "*"}
