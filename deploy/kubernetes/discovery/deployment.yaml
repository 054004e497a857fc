apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: quorate-discovery
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-discovery
spec:
  replicas: 1
  # A second pod would find the data directory locked.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate-discovery
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate-discovery
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: discovery
          image: quorate:0.7.0
          command: [/usr/local/bin/discovery]
          env:
            - {name: ETCD_NAME, value: discovery}
            - {name: ETCD_DATA_DIR, value: /var/lib/quorate/data}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2381"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://quorate-discovery:2381"}
          ports:
            - {name: client, containerPort: 2381}
          startupProbe:
            httpGet: {path: /livez, port: client}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: client}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          readinessProbe:
            httpGet: {path: "/readyz?exclude=disk_space", port: client}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: {cpu: 10m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /var/lib/quorate
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: quorate-discovery
