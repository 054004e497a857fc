# The members record here that their cluster was founded; `kubectl apply` keeps what they wrote.
# Shipped empty because the right to create a ConfigMap cannot be limited to one name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-witness
