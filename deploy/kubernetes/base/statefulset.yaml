apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  replicas: 3
  serviceName: quorate-peers
  # OrderedReady would deadlock: the first pod waits for a quorum, and the second waits for the first.
  podManagementPolicy: Parallel
  # DNS caches must have the first replaced pod's new address before the last pod stops.
  minReadySeconds: 20
  # Without a partition, Kubernetes recreates a deleted pod from the old template.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: quorate
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quorate
    spec:
      serviceAccountName: quorate
      # A Service named etcd would put ETCD_* variables into the environment.
      enableServiceLinks: false
      # A normal shutdown takes seconds, but on a scale-in members leave the cluster one at a time.
      terminationGracePeriodSeconds: 95
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: quorate
      containers:
        - name: quorate
          image: quorate:0.7.0
          command: [/usr/local/bin/boot]
          # Keep serving until the Service has stopped routing new connections to this pod.
          lifecycle:
            preStop:
              exec:
                command: [/bin/sleep, "5"]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # Kubernetes copies this label from the node, from release 1.35.
            - name: ETCD_ZONE
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - name: SCHEME
              value: http
            - name: ETCD_NAME
              value: $(POD_NAME)
            - name: ETCD_DATA_DIR
              value: /var/lib/quorate/data
            - name: ETCD_AUDIT_LOG
              value: /var/lib/quorate/audit/audit.log
            - name: ETCD_BACKUP_TO
              value: /var/lib/quorate/backups
            - name: ETCD_BACKUP_FLAGS
              value: --spool-dir=/var/lib/quorate/backup-spool
            - name: ETCD_RESTORE_FILE
              value: /var/lib/quorate/restore.db
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              value: quorate.$(POD_NAMESPACE)
            - name: ETCD_KUBERNETES_STATEFULSET
              value: quorate
            - name: ETCD_WITNESS
              value: kubernetes:quorate-witness
            - name: ETCD_QUORUM_LOSS_POLICY
              value: manual
            - name: ETCD_LISTEN_CLIENT_URLS
              value: $(SCHEME)://0.0.0.0:2379
            - name: ETCD_LISTEN_PEER_URLS
              value: $(SCHEME)://0.0.0.0:2380
            - name: ETCD_LISTEN_METRICS_URLS
              value: http://0.0.0.0:2381
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: $(SCHEME)://$(POD_NAME).quorate-peers.$(POD_NAMESPACE).svc:2379
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: $(SCHEME)://$(POD_NAME).quorate-peers.$(POD_NAMESPACE).svc:2380
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          # /livez does not depend on other members, so quorum loss does not restart pods.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          # If all disks are full, the members stay in the Service, so that clients can delete keys.
          readinessProbe:
            httpGet: {path: "/readyz?exclude=disk_space", port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          # The value cache takes a quarter of the memory limit; docs/reference/kubernetes.md has the sizing.
          # No CPU limit: a throttled leader misses heartbeats.
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /var/lib/quorate
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
