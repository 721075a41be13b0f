apiVersion: v1
kind: Config
clusters:
  - { name: test, cluster: { server: "https://10.244.0.1:6443", certificate-authority: cert.pem } }
users: [{ name: test, user: { client-certificate: cert.pem, client-key: key.pem } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
current-context: test
