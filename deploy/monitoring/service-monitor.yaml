apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: hedgerow
  labels:
    app.kubernetes.io/name: hedgerow
    app.kubernetes.io/instance: hedgerow
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: hedgerow
      app.kubernetes.io/instance: hedgerow
  endpoints:
    - port: http
      # This token reads only the metrics.
      authorization:
        credentials:
          name: hedgerow-clients
          key: metrics-token
