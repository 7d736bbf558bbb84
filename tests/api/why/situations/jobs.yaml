# Jobs and CronJobs.
- no-pods: &no-pods {apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {pods: "0"}}}}
  counted: &counted {wait: [quota/small, {status: {used: {pods: "0"}}}]}
  baseline: &baseline {patch: [namespace/$ns, {metadata: {labels: {pod-security.kubernetes.io/enforce: baseline}}}]}
  # A CronJob that runs once a day, and last ran two days ago, makes one Job at once.
  daily: &daily {schedule: "@every 24h"}
  due: &due {status: [cronjob/web, {lastScheduleTime: $ago172900}]}

- name: a Job over its quota
  steps:
    - *no-pods
    - *counted
    - make: [job/web, {}]
  ask: job/web
  cause: 'Job web cannot make its pods: quota small has no room (requested: pods=1, used: pods=0, limited: pods=0).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a Job without its service account
  steps:
    - make: [job/web, {pod: {serviceAccountName: robot}}]
  ask: job/web
  cause: 'Job web cannot make its pods: there is no service account robot.'
  remedy: kubectl create serviceaccount robot -n $ns

- name: a Job against PodSecurity
  steps:
    - *baseline
    - make: [job/web, {pod: {hostPID: true}}]
  ask: job/web
  cause: 'Job web cannot make its pods: namespace $ns enforces PodSecurity baseline:latest, which forbids host namespaces (hostPID=true).'
  remedy: 'change the template in the manifest, then: kubectl delete job/web -n $ns && kubectl apply -f FILE  # securityContext'

- name: a Job that is complete
  steps:
    - make: job/web
  ask: job/web
  finds: ['Job web is complete']

- name: a Job at work
  steps:
    - make: [job/web, {hollow: {run-seconds: 1000}, spec: {completions: 3}}]
  ask: job/web
  result: waiting
  cause: 'Job web is on its way: 0 of 3 done, 1 at work.'
  remedy: kubectl logs job/web -n $ns --follow

- name: a suspended Job
  steps:
    - make: [job/web, {spec: {suspend: true}}]
  ask: job/web
  result: waiting
  cause: Job web is suspended.
  remedy: kubectl patch job/web -n $ns -p '{"spec":{"suspend":false}}'

- name: a Job that has given up
  steps:
    - make: [job/web, {hollow: {exit-code: 3}, spec: {backoffLimit: 0}}]
  ask: job/web
  cause: Container app of pod web-* has failed with exit code 3.
  remedy: kubectl logs web-* -n $ns -c app
  finds: ['more often than its backoffLimit of 0']

- name: a Job that will try again
  steps:
    - make: [job/web, {hollow: {exit-code: 127}}]
  ask: job/web
  cause: Container app of pod web-* has failed with exit code 127 (a command was not found).
  remedy: kubectl logs web-* -n $ns -c app
  finds: ['Job web: 0 of 1 done']
  hides: [on its way]

- name: a Job whose failed pods are gone
  steps:
    - make: [job/web, {hollow: {exit-code: 1}, spec: {backoffLimit: 0}}]
    - wait: [job/web, {status: {conditions: [{type: Failed}]}}]
    - delete: pod/web-*
  ask: job/web
  cause: 'Job web has given up: it failed more often than its backoffLimit of 0.'
  remedy: kubectl describe job/web -n $ns

- name: a Job that its podFailurePolicy ends
  steps:
    - make: [job/web, {hollow: {exit-code: 42}, spec: {podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [42]}}]}}}]
  ask: job/web
  cause: Container app of pod web-* has failed with exit code 42.
  remedy: kubectl logs web-* -n $ns -c app
  finds: ['Job web has failed: *matching FailJob rule']

- name: a Job past its deadline
  steps:
    - make: [job/web, {hollow: {run-seconds: 1000}, spec: {activeDeadlineSeconds: 0}}]
  ask: job/web
  cause: 'Job web has failed: it was not done within its activeDeadlineSeconds of 0.'
  remedy: 'raise activeDeadlineSeconds in the manifest, then: kubectl delete job/web -n $ns && kubectl apply -f FILE'

- name: a Job without its image
  steps:
    - make: [job/web, {pod: {nodeName: by-hand}}]
    - container: [pod/web-*, {state: {waiting: {reason: ErrImagePull, message: not found}}}]
  ask: job/web
  cause: 'Container app of pod web-* cannot pull image app:1: the registry has no such name or tag.'
  remedy: 'change the image in the manifest, then: kubectl delete job/web -n $ns && kubectl apply -f FILE'

- name: a Job that fits nowhere
  steps:
    - make: [job/web, {pod: {nodeSelector: {disk: ssd}}}]
  ask: job/web
  cause: No node takes pod web-*
  remedy: it would fit on node *

- name: a CronJob whose time has not come
  steps:
    - make: cronjob/web
  ask: cronjob/web
  finds: ['its next Job is due at *-02-29T00:00:00Z']

- name: a CronJob of which somebody has made a Job by hand
  steps:
    - make: cronjob/web
    - event: [cronjob/web, UnexpectedJob, "Saw a job that the controller did not create or forgot: once"]
  ask: cronjob/web
  finds: ['all is well']

- name: a CronJob in a time zone
  steps:
    - make: [cronjob/web, {spec: {timeZone: Asia/Tokyo}}]
  ask: cronjob/web
  finds: ['its next Job is due at *-02-28T15:00:00Z']

- name: a suspended CronJob
  steps:
    - make: [cronjob/web, {spec: {suspend: true}}]
  ask: cronjob/web
  result: waiting
  cause: CronJob web is suspended, so it starts no Jobs.
  remedy: kubectl patch cronjob/web -n $ns -p '{"spec":{"suspend":false}}'

- name: a CronJob for the 31st of February
  steps:
    - make: [cronjob/web, {spec: {schedule: 0 0 31 2 *}}]
  ask: cronjob/web
  cause: 'CronJob web never runs: its schedule "0 0 31 2 *" names a day that does not come.'
  remedy: 'kubectl edit cronjob/web -n $ns  # schedule'

- name: a CronJob whose last Job is complete
  steps:
    - make: [cronjob/web, {spec: *daily}]
    - *due
  ask: cronjob/web
  finds: ['Job web-* is complete']

- name: a CronJob whose Job is at work is well
  steps:
    - make: [cronjob/web, {spec: *daily, hollow: {run-seconds: 1000}}]
    - *due
  ask: cronjob/web
  finds: ['1 at work']

- name: a CronJob whose last Job failed
  steps:
    - make: [cronjob/web, {spec: *daily, hollow: {exit-code: 2}}]
    - *due
  ask: cronjob/web
  cause: Container app of pod web-* has failed with exit code 2.
  remedy: kubectl logs web-* -n $ns -c app

- name: a CronJob that waits for its last Job
  steps:
    - make: [cronjob/web, {spec: {<<: *daily, concurrencyPolicy: Forbid}, hollow: {run-seconds: 1000}}]
    - *due
  ask: cronjob/web
  later: 100000
  result: waiting
  cause: CronJob web starts no Job while Job web-* is at work, since its concurrencyPolicy is Forbid.
  remedy: navarch why job/web-* -n $ns

- name: a CronJob that is always too late
  steps:
    - make: [cronjob/web, {spec: {<<: *daily, startingDeadlineSeconds: 0}}]
  ask: cronjob/web
  later: 100000
  cause: 'CronJob web misses its times: its startingDeadlineSeconds of 0 is too short.'
  remedy: kubectl patch cronjob/web -n $ns -p '{"spec":{"startingDeadlineSeconds":60}}'

- name: a CronJob over its quota of Jobs
  steps:
    - apply: {apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {count/jobs.batch: "0"}}}
    - wait: [quota/small, {status: {used: {count/jobs.batch: "0"}}}]
    - make: [cronjob/web, {spec: *daily}]
    - *due
  ask: cronjob/web
  cause: 'CronJob web cannot make its Job: quota small has no room (*).'
  remedy: kubectl describe resourcequota/small -n $ns

- name: a CronJob whose Job a webhook denies
  steps:
    - make: cronjob/web
    - event: [cronjob/web, FailedCreate, 'Error creating job: admission webhook "guard.example.com" denied the request: no latest tags']
  ask: cronjob/web
  cause: 'CronJob web cannot make its Job: webhook guard.example.com denies it: no latest tags.'
  remedy: kubectl edit cronjob/web -n $ns

- name: a refusal that is not known
  steps:
    - make: cronjob/web
    - event: [cronjob/web, FailedCreate, the store is full]
  ask: cronjob/web
  cause: 'CronJob web cannot make its Job: the store is full.'
  remedy: kubectl describe cronjob/web -n $ns

- name: a Job of a CronJob is changed there
  steps:
    - make: [cronjob/nightly, {pod: {nodeName: by-hand}}]
    - run: kubectl create job web --from=cronjob/nightly -n $ns
    - container: [pod/web-*, {state: {waiting: {reason: ErrImagePull, message: not found}}}]
  ask: job/web
  cause: '*cannot pull image app:1*'
  remedy: change the image in CronJob nightly, which makes this Job
