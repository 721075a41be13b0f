# Three pods, each with your service attached to the binary, on PostgreSQL. Set both images, and create the Secrets of
# ../postgres. `hedgerow k8s manifest --mode attach --store-secret hedgerow-store` prints hedgerow.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hedgerow.yaml
