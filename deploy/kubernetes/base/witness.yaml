# The members record here that their cluster was bootstrapped; `kubectl apply` keeps what they wrote.
# Shipped empty because the permission to create a ConfigMap cannot be limited to one name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: quorate-witness
