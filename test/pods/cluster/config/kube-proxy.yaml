apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: { kubeconfig: /run/cluster/kubeconfig.yaml }
clusterCIDR: 10.244.0.0/24
mode: iptables
# Zeros leave the machine's settings as they are.
oomScoreAdj: 0
conntrack: { maxPerCore: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s }
