# Three pods, each with your service attached to the binary. Set HEDGEROW_STORE, the service's image and the service account's
# annotation. `hedgerow k8s manifest --mode attach` prints hedgerow.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hedgerow.yaml
