# The provider of a cluster, and an agent on each node. Create two objects first, so that no key is part of these
# values:
#   kubectl -n ionosphere create configmap provider-config --from-file=provider.toml --from-file=addresses.json
#   kubectl -n ionosphere create secret generic provider-keys --from-file=hot-key.json --from-file=hot-key.passphrase
# The chart overrides settings for paths, ports and the cluster.

image:
  repository: ionosphere/provider
  # The chart's version if empty.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The ConfigMap and the Secret from above.
config: provider-config
keys: provider-keys

# Ports of the node that runs the pod, or of the load balancer below. [public] in provider.toml says how they are
# reached from outside.
ports:
  leaseApi: 8443
  http: 80
  https: 443
  # Assigned to tenants' TCP and UDP services. Must not overlap with the cluster's NodePorts.
  tenants: {first: 20000, last: 20099}

# Uses a load balancer for the same ports, instead of the node. There are two Services, for TCP and UDP; most load
# balancers need annotations to give both the same address.
service:
  enabled: false
  type: LoadBalancer
  annotations: {}

# The database, saved logs and the TLS key. If they are lost, they are restored from the chain and the cluster.
persistence:
  enabled: true
  size: 1Gi
  # The cluster's default if empty.
  storageClass: ""

resources:
  requests: {cpu: 100m, memory: 128Mi}
  limits: {memory: 1Gi}
# The node with the public address.
nodeSelector: {}
tolerations: []

# One set of agents for each kind of node. Nodes with NVIDIA's container runtime want one of their own, beside which the
# other leaves them out:
#   - name: node-agent
#     affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [
#       {key: nvidia.com/gpu.present, operator: DoesNotExist}]}]}}}
#   - name: node-agent-nvidia
#     nodeSelector: {nvidia.com/gpu.present: "true"}
#     runtimeClassName: nvidia
#     nvidia: true
agents:
  - name: node-agent
# Addresses that should be reachable from each node, such as public.endpoint.
reach: []

# A guard on each node bounds the connections and the bandwidth of leases, and records their connections. Its pod is in the
# node's network, with NET_ADMIN and a folder of the node. Without guards, only ports are closed.
guards: true
