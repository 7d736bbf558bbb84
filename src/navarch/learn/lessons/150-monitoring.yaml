chapter: Where to go on
title: Keeping an eye on it
cluster: none
text: |
  A running cluster tells you three things. Metrics are numbers over time, logs are what programs print, and events are
  what Kubernetes did. On a cluster from `navarch up`, you have all three without installing anything:

    kubectl top pods -A
    kubectl logs deployment/NAME
    kubectl get events -A
    navarch dashboard

  None of them is kept for long, and none wakes you at night. For that, people add Prometheus, which collects metrics
  and raises alerts, Grafana, which draws them, and a collector that sends the logs of every node to one place.
  "Monitoring" in docs/using.md says how these fit Navarch.

  Every exercise has three faults. Start a lesson again, and you may meet another.
