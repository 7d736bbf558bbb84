chapter: Monitoring
title: Metrics, alerts and logs that last
cluster: none
text: |
  A running cluster tells you three things. Metrics are numbers over time, logs are what programs print, and events are
  what Kubernetes did. On a cluster from `navarch up`, you have all three without installing anything:

    kubectl top pods -A
    kubectl get --raw /metrics | head
    kubectl logs -n kube-system -l component=kube-scheduler
    kubectl get events -A
    navarch dashboard

  None of them is kept for long, and none wakes you at night. For that, people add Prometheus. It fetches a page like
  /metrics from every part, and from your application if that has one, keeps the numbers, and sends an alert to mail or
  Slack when a rule says so. Grafana draws them. "Monitoring" in docs/using.md says how these fit Navarch.

  A pod's log goes with the pod. So a collector such as Fluentd runs on every node, and sends all lines to one place
  where they can be searched: Elasticsearch with Kibana, or CloudWatch on AWS. Let your application print one JSON
  object a line, and each of its fields can be searched for.

  That was the last lesson. Every exercise has three faults: start one again, and you may meet another. To keep a
  cluster for years, read docs/state/backup.md and docs/state/upgrade.md.
