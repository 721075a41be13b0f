# The example of the manual of older releases. Users have copied it, so it must still apply to deploy/kubernetes.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: my-namespace
resources:
  - ../kubernetes
images:
  - name: hedgerow
    newName: europe-docker.pkg.dev/my-project/my-images/hedgerow
    newTag: 0.2.0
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
                    value: spanner:projects/my-project/instances/my-instance/databases/my-database
                  - name: HEDGEROW_LEASE # any further flag of serve
                    value: 10s
  - patch: |-
      apiVersion: v1
      kind: ServiceAccount
      metadata:
        name: hedgerow
        annotations:
          iam.gke.io/gcp-service-account: hedgerow@my-project.iam.gserviceaccount.com
  # Admits clients from another namespace, such as an ingress controller.
  - target:
      kind: NetworkPolicy
      name: hedgerow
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
