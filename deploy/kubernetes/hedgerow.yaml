# replace PROJECT, INSTANCE and DATABASE in this manifest, or give --store spanner:projects/P/instances/I/databases/D, or for PostgreSQL --store-secret NAME
# replace hedgerow:0.12.0 in this manifest by your registry's image, or give --image IMAGE
apiVersion: v1
kind: ServiceAccount
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
  annotations:
    # Workload Identity: the pods use this Google service account for Spanner.
    iam.gke.io/gcp-service-account: "hedgerow@PROJECT.iam.gserviceaccount.com"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
spec:
  replicas: 3
  revisionHistoryLimit: 5
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
  selector:
    matchLabels:
      app.kubernetes.io/name: hedgerow
      app.kubernetes.io/instance: hedgerow
  template:
    metadata:
      labels:
        app.kubernetes.io/name: hedgerow
        app.kubernetes.io/instance: hedgerow
      annotations:
        # Istio: nodes call the addresses of pods, with their own mutual TLS. A sidecar in STRICT mode would refuse that.
        traffic.sidecar.istio.io/excludeInboundPorts: "8080"
        traffic.sidecar.istio.io/excludeOutboundPorts: "8080"
        # Istio: the sidecar starts before the node and stops after it, so the node always reaches the database.
        sidecar.istio.io/nativeSidecar: "true"
    spec:
      serviceAccountName: hedgerow
      # The pod does not call the Kubernetes API.
      automountServiceAccountToken: false
      # Kubernetes would set variables for Services that begin with HEDGEROW_.
      enableServiceLinks: false
      # Clients get up to 11 s to leave. The stop then takes less than 1 s, or less than 20 s without the database.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: hedgerow
              app.kubernetes.io/instance: hedgerow
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: hedgerow
              app.kubernetes.io/instance: hedgerow
      containers:
        - name: hedgerow
          image: "hedgerow:0.12.0"
          args: ["serve", "--peer-addr", "$(POD_IP):8080", "--http-addr", ":9090"]
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: HEDGEROW_STORE
              value: "spanner:projects/PROJECT/instances/INSTANCE/databases/DATABASE"
            # Nodes with the same lock in the same database form one cluster.
            - name: HEDGEROW_LOCK_NAME
              value: "hedgerow"
            # Member lists show the pod's name.
            - name: HEDGEROW_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # While the database is down, a new pod stays unready and is not restarted.
            - name: HEDGEROW_WAIT_FOR_STORE
              value: "true"
            - name: HEDGEROW_LOG_FORMAT
              value: json
            # Spilled records go to the only writable volume. The limit leaves free space there.
            - name: HEDGEROW_SPILL_DIR
              value: /data
            - name: HEDGEROW_SPILL_DISK
              value: 768MiB
            # A quarter of the container's memory limit.
            - name: HEDGEROW_SPILL_MEMORY
              value: 128MiB
            # The names of the Service. The listener rejects requests for other host names.
            - name: HEDGEROW_HTTP_HOSTS
              value: "hedgerow,hedgerow.$(POD_NAMESPACE),hedgerow.$(POD_NAMESPACE).svc,hedgerow.$(POD_NAMESPACE).svc.cluster.local"
            # A stopping node serves until its clients have closed their idle connections, which takes them 5 s.
            - name: HEDGEROW_SHUTDOWN_DELAY
              value: 6s
            # Clients need one of these tokens. Probes need no token.
            - name: HEDGEROW_CLIENT_TOKEN_FILE
              value: /etc/hedgerow/clients/tokens
          ports:
            - name: peer
              containerPort: 8080
            - name: http
              containerPort: 9090
          # The container has two minutes to open this port. The other probes begin then.
          startupProbe:
            tcpSocket:
              port: http
            periodSeconds: 1
            timeoutSeconds: 2
            failureThreshold: 120
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 2
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # The Service stops sending requests before the node stops.
              sleep:
                seconds: 5
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
            # No CPU limit: throttling would delay renewals of the lease.
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: clients
              mountPath: /etc/hedgerow/clients
              readOnly: true
      volumes:
        # The key tokens of the Secret has lines "rw TOKEN" and "ro TOKEN". The pods wait for the Secret.
        - name: clients
          secret:
            secretName: hedgerow-clients
            defaultMode: 288 # 0440: the group of fsGroup can read the files
        - name: data
          emptyDir:
            sizeLimit: 1Gi
---
# For clients. The nodes find each other through the database.
apiVersion: v1
kind: Service
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
spec:
  selector:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
  ports:
    - name: http
      port: 9090
      targetPort: http
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
spec:
  maxUnavailable: 1
  # Pods that are not ready, for example without a database, do not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: hedgerow
      app.kubernetes.io/instance: hedgerow
---
# Only pods of this namespace reach the client listeners.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: hedgerow
      app.kubernetes.io/instance: hedgerow
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: hedgerow
              app.kubernetes.io/instance: hedgerow
      ports:
        - port: peer
        - port: 15008 # Istio's ambient mode
    - from:
        - podSelector: {}
      ports:
        - port: http
        - port: 15008 # Istio's ambient mode
    # In Istio's ambient mode the kubelet's probes come from these addresses.
    - from:
        - ipBlock:
            cidr: 169.254.7.127/32
        - ipBlock:
            cidr: fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128
