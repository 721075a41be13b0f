# Monitoring for the Prometheus operator and Grafana's sidecar, such as those of kube-prometheus-stack. Add the line
# `components: [../monitoring]` to your kustomization, which must include ../postgres, ../kubernetes, ../attach or
# ../sidecar. The Secret hedgerow-clients needs the key metrics-token.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - service-monitor.yaml
  - prometheus-rule.yaml
configMapGenerator:
  - name: hedgerow-dashboard
    files:
      - hedgerow.json=dashboard.json
    options:
      disableNameSuffixHash: true
      labels:
        grafana_dashboard: "1"
patches:
  - target:
      kind: NetworkPolicy
      name: hedgerow
    patch: |
      - op: add
        path: /spec/ingress/-
        value:
          from:
            - namespaceSelector: {}
              podSelector:
                matchLabels:
                  app.kubernetes.io/name: prometheus
          ports:
            - port: http
            - port: 9090 # the same port of ../attach: not all networks resolve the port names of an init container
            - port: 15008 # Istio's ambient mode
