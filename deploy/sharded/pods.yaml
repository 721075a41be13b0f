apiVersion: apps/v1
kind: Deployment
metadata:
  name: hedgerow
spec:
  template:
    metadata:
      annotations:
        # Your service's calls to port 8080 of other services must go through Istio's sidecar.
        traffic.sidecar.istio.io/excludeOutboundPorts: null
    spec:
      containers:
        - name: hedgerow
          env:
            # Must equal the table size of the gateway.
            - name: HEDGEROW_SHARDS
              value: "251"
            - name: HEDGEROW_PLACEMENT
              value: maglev
            - name: HEDGEROW_ROUTE
              value: ":3000"
            - name: HEDGEROW_ROUTE_TO
              value: http://127.0.0.1:3001
            # Where requests have their key, such as /rooms/:key/*; empty: x-shard-key. The gateway must hash the same.
            - name: HEDGEROW_ROUTE_KEY
              value: ""
            # Your service's health path, such as /healthz. Without it a service that hangs keeps its keys.
            - name: HEDGEROW_ROUTE_HEALTH
              value: ""
          ports:
            - name: route
              containerPort: 3000
          # Unlike /readyz, this probe keeps your service in its Service while the database is down.
          readinessProbe:
            httpGet:
              path: /servingz
          lifecycle:
            preStop:
              # Gateways that use DNS notice the stop within 10 s.
              sleep:
                seconds: 10
        # Your service. It must listen on port 3001 of all addresses, and needs no code for Hedgerow.
        - name: service
          image: "my-service:1.0.0"
          # Without HEDGEROW_ROUTE_HEALTH the node's own probe does not check the service.
          readinessProbe:
            tcpSocket:
              port: 3001
            periodSeconds: 5
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # The service must stop after the node, which waits up to 5 s for requests in progress: docs/guide/routing.md.
              sleep:
                seconds: 24
          # Set the needs of your service, and its limits.
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
