# Makes the nodes of deploy/attach verify PostgreSQL's certificate with the key root.pem of your ConfigMap
# hedgerow-root-cert: docs/operate/deploy.md, step 5.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata:
        name: hedgerow
      spec:
        template:
          spec:
            initContainers:
              - name: hedgerow
                env:
                  # Defaults for sslmode and sslrootcert. The URL has priority.
                  - name: PGSSLMODE
                    value: verify-full
                  - name: PGSSLROOTCERT
                    value: /etc/hedgerow/postgres/root.pem
                volumeMounts:
                  - name: root-cert
                    mountPath: /etc/hedgerow/postgres
                    readOnly: true
            volumes:
              - name: root-cert
                configMap:
                  name: hedgerow-root-cert
