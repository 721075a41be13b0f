# Adds your service to the pods of ../kubernetes. Each HTTP request reaches the pod that owns its key. ../envoy and
# ../istio use this folder, and add a gateway: docs/guide/routing.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes # for PostgreSQL: ../postgres
  - service.yaml
patches:
  - path: pods.yaml
  - target:
      kind: NetworkPolicy
      name: hedgerow
    patch: |
      - op: add
        path: /spec/ingress/-
        value:
          from:
            - podSelector: {}
          ports:
            - port: route
