# The example of an earlier manual. Users may have copied it, so it must still apply to deploy/kubernetes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: my-namespace
resources:
  - ../kubernetes
images:
  - name: hedgerow
    newName: registry.example/hedgerow
    newTag: 0.5.0
patches:
  - patch: |-
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: hedgerow
      spec:
        template:
          spec:
            containers:
              - name: hedgerow
                env:
                  - name: HEDGEROW_STORE
                    value: null
                    valueFrom:
                      secretKeyRef: { name: hedgerow-store, key: url }
                  - name: HEDGEROW_LOG_LEVEL # each flag of serve has a variable
                    value: info
  # Removes the account for Cloud Spanner.
  - target: { kind: ServiceAccount }
    patch: |-
      - { op: remove, path: /metadata/annotations }
  # Admits clients from another namespace, such as an ingress controller.
  - target: { kind: NetworkPolicy }
    patch: |-
      - op: add
        path: /spec/ingress/-
        value:
          from:
            - namespaceSelector:
                matchLabels:
                  kubernetes.io/metadata.name: ingress-nginx
          ports:
            - port: http
