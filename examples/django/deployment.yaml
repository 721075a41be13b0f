# The shop in Kubernetes: its web servers, and its workers from the same image. docs/guide/django.md starts the nodes.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-worker
spec:
  replicas: 2
  selector:
    matchLabels: { app: shop-worker }
  template:
    metadata:
      labels: { app: shop-worker }
    spec:
      # Kubernetes would set variables for Services that begin with HEDGEROW_.
      enableServiceLinks: false
      containers:
        - name: worker
          image: registry.example/shop:1
          command: [python, manage.py, hedgerow, worker]
          args: [--ready-addr, ":3000"]
          env:
            - name: HEDGEROW_SERVER
              value: http://hedgerow:9090
            - name: HEDGEROW_TOKEN
              valueFrom:
                secretKeyRef: { name: hedgerow-clients, key: service-token }
          envFrom:
            # Your own Secret, with the keys PGHOST, PGUSER, PGPASSWORD and SECRET_KEY.
            - secretRef: { name: shop }
          # Passes once the worker has reached the database and the nodes. A broken worker thus stops the rollout.
          readinessProbe:
            httpGet: { port: 3000 }
            periodSeconds: 2
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      enableServiceLinks: false
      containers:
        - name: web
          image: registry.example/shop:1
          env:
            - name: HEDGEROW_SERVER
              value: http://hedgerow:9090
            - name: HEDGEROW_TOKEN
              valueFrom:
                secretKeyRef: { name: hedgerow-clients, key: service-token }
          envFrom:
            - secretRef: { name: shop }
          readinessProbe:
            tcpSocket: { port: 3000 }
          lifecycle:
            preStop:
              # The Service stops sending requests before the pod stops.
              sleep: { seconds: 5 }
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: shop }
  ports:
    - { port: 80, targetPort: 3000 }
