# Three pods with the binary, on PostgreSQL. Set the image, and create the Secrets hedgerow-store and hedgerow-clients:
# docs/operate/deploy.md. `hedgerow k8s manifest --store-secret hedgerow-store` prints hedgerow.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hedgerow.yaml
