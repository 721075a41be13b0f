# The three pods of ../postgres as shared nodes, to which services with actors attach as workers: docs/operate/deploy.md,
# "A service with actors". `hedgerow k8s manifest --workers --store-secret hedgerow-store` prints the same resources.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../postgres
patches:
  - target: { kind: Deployment, name: hedgerow }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: HEDGEROW_WORKERS, value: "true" }
