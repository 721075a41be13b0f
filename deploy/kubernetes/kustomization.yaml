# Three pods with the binary, on Cloud Spanner. Set the image, HEDGEROW_STORE and the service account's annotation:
# docs/operate/spanner.md. `hedgerow k8s manifest` prints hedgerow.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hedgerow.yaml
