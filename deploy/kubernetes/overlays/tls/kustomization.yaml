# The persistent overlay with mutual TLS for clients and peers. Needs the Secrets quorate-server-tls
# and quorate-peer-tls, each with tls.crt, tls.key and ca.crt; see docs/reference/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../persistent
patches:
  - path: statefulset.yaml
