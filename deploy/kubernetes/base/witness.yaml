# The members record here that their cluster was bootstrapped; `kubectl apply` keeps what they wrote.
# Shipped empty because the permission to create a ConfigMap cannot be limited to one name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-witness
  # The witness must last as long as the claims. The label lets `kubectl delete` skip it.
  labels:
    app.kubernetes.io/component: witness
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
