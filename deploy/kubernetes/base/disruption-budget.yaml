# Evict one member at a time at any cluster size: the next eviction waits until all members are voters again.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
    matchExpressions:
      - {key: statefulset.kubernetes.io/pod-name, operator: Exists}
