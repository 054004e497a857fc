# Egress stays open: members need DNS and the API server, whose addresses differ by cluster.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: quorate
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: quorate
            matchExpressions:
              - {key: statefulset.kubernetes.io/pod-name, operator: Exists}
      ports:
        - port: 2380
    # Pods of this namespace, and of namespaces with the label.
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              quorate-client: "true"
      ports:
        - port: 2379
    # Probes and metrics; no keys are served there.
    - ports:
        - port: 2381
