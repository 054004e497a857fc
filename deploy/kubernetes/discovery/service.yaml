apiVersion: v1
kind: Service
metadata:
  name: quorate-discovery
spec:
  selector:
    app.kubernetes.io/name: quorate-discovery
  ports:
    - name: client
      port: 2381
      targetPort: client
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate-discovery
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: quorate-discovery
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              quorate-client: "true"
      ports:
        - port: 2381
