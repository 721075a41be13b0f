# The shop in Kubernetes: its web servers, and its workers from the same image. docs/guide/django.md starts the nodes.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop-worker
spec:
  replicas: 2
  # A worker with a wrong token or a missing prefix exits at its start, which then stops the rollout.
  minReadySeconds: 15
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
          env:
            - name: HEDGEROW_SERVER
              value: http://hedgerow:9090
            - name: HEDGEROW_TOKEN
              valueFrom:
                secretKeyRef: { name: hedgerow-clients, key: service-token }
          envFrom:
            # Your own Secret, with the keys PGHOST, PGUSER, PGPASSWORD and SECRET_KEY.
            - secretRef: { name: shop }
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
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app: shop }
  ports:
    - { port: 80, targetPort: 3000 }
