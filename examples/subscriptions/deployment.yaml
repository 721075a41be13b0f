# The billing service in Kubernetes, as workers of shared nodes: docs/operate/deploy.md, "A service with actors".
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 3
  selector:
    matchLabels: { app: billing }
  template:
    metadata:
      labels: { app: billing }
    spec:
      # Kubernetes would set variables for Services that begin with HEDGEROW_.
      enableServiceLinks: false
      # 5 s for preStop, 5 s for open requests, 20 s for running activities, and the rest for closing the client.
      terminationGracePeriodSeconds: 40
      containers:
        - name: service
          image: registry.example/billing:1
          env:
            - name: HEDGEROW_SERVER
              value: http://hedgerow:9090
            - name: HEDGEROW_TOKEN
              valueFrom:
                secretKeyRef: { name: hedgerow-clients, key: billing-token }
          envFrom:
            # Your own Secret, with the keys DATABASE_URL and CHARGES_URL.
            - secretRef: { name: billing }
          ports:
            - { name: service, containerPort: 3000 }
          # Passes once the service has attached. A wrong token or a missing prefix thus stops the rollout.
          readinessProbe:
            httpGet: { path: /ready, port: service }
            periodSeconds: 2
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
# For the service's own requests. Calls and alarms reach the actors without it.
apiVersion: v1
kind: Service
metadata:
  name: billing
spec:
  selector: { app: billing }
  ports:
    - { port: 80, targetPort: service }
