# The provider and its node agents, made from chart/ by tools/manifests: change it there. Made before: the ConfigMap
# `provider-config` and the Secret `provider-keys`, see chart/values.yaml. `kubectl apply -f deploy/kubernetes/provider.yaml`
apiVersion: v1
kind: Namespace
metadata: {name: ionosphere, labels: {kubernetes.io/metadata.name: ionosphere}}
---
# Source: ionosphere-provider/templates/agents.yaml
# Only the provider reads reports; metrics are open to any collector.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: node-agent
  namespace: ionosphere
spec:
  podSelector:
    matchLabels: {network.ionosphere/part: node-agent}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {network.ionosphere/part: provider}}}]
      ports: [{port: 9105, protocol: TCP}]
    - ports: [{port: 9106, protocol: TCP}]
---
# Source: ionosphere-provider/templates/rights.yaml
apiVersion: v1
kind: ServiceAccount
metadata: {name: provider, namespace: ionosphere}
---
# Source: ionosphere-provider/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: ionosphere-provider}
rules:
# Free capacity, and the objects of leases.
- {apiGroups: [""], resources: [nodes, pods, namespaces], verbs: [get, list, watch]}
- {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get, list, watch]}
- {apiGroups: [batch], resources: [jobs], verbs: [get, list, watch]}
# Why a pod does not start, or was restarted.
- {apiGroups: [""], resources: [events], verbs: [list]}
# Changes of leases. Their secrets are written but never read.
- {apiGroups: [""], resources: [namespaces, resourcequotas, limitranges, services, secrets], verbs: [create, patch, delete]}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, create, patch, delete]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [create, patch, delete, list]}
- {apiGroups: [""], resources: [services], verbs: [list]}
- {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [create, patch, delete, deletecollection]}
- {apiGroups: [apps], resources: [replicasets], verbs: [deletecollection]}
- {apiGroups: [batch], resources: [jobs], verbs: [create, patch, delete, deletecollection]}
- {apiGroups: [""], resources: [pods], verbs: [create, patch, delete, deletecollection]}
# Readiness gates for the router, logs, commands in pods, their unfinished lines and forwarded ports.
- {apiGroups: [""], resources: [pods/status], verbs: [patch]}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [""], resources: [pods/exec, pods/attach, pods/portforward], verbs: [create]}
---
# Source: ionosphere-provider/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: ionosphere-provider}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ionosphere-provider}
subjects: [{kind: ServiceAccount, name: provider, namespace: ionosphere}]
---
# Source: ionosphere-provider/templates/rights.yaml
# Encrypted manifests.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: provider, namespace: ionosphere}
rules:
- {apiGroups: [""], resources: [secrets], verbs: [get, list, watch, create, patch, delete]}
---
# Source: ionosphere-provider/templates/rights.yaml
# Addresses of the API servers, which leases must not reach.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: ionosphere-provider, namespace: default}
rules:
- {apiGroups: [""], resources: [endpoints], resourceNames: [kubernetes], verbs: [get]}
---
# Source: ionosphere-provider/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: provider, namespace: ionosphere}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: provider}
subjects: [{kind: ServiceAccount, name: provider, namespace: ionosphere}]
---
# Source: ionosphere-provider/templates/rights.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: ionosphere-provider, namespace: default}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ionosphere-provider}
subjects: [{kind: ServiceAccount, name: provider, namespace: ionosphere}]
---
# Source: ionosphere-provider/templates/provider.yaml
# The pod's DNS name in the cluster, for metrics collectors.
apiVersion: v1
kind: Service
metadata:
  name: provider
  namespace: ionosphere
  labels:
    network.ionosphere/part: provider
    app.kubernetes.io/name: provider
    app.kubernetes.io/part-of: ionosphere
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector: {network.ionosphere/part: provider}
  clusterIP: None
  ports:
    - {name: metrics, port: 9464, targetPort: metrics, protocol: TCP}
---
# Source: ionosphere-provider/templates/agents.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: node-agent
  namespace: ionosphere
  labels:
    network.ionosphere/part: node-agent
    app.kubernetes.io/name: node-agent
    app.kubernetes.io/part-of: ionosphere
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    matchLabels: {network.ionosphere/part: node-agent, network.ionosphere/agents: node-agent}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: "25%"}}
  template:
    metadata:
      labels:
        network.ionosphere/agents: node-agent
        network.ionosphere/part: node-agent
        app.kubernetes.io/name: node-agent
        app.kubernetes.io/part-of: ionosphere
        app.kubernetes.io/version: "0.5.0"
        app.kubernetes.io/managed-by: Helm
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Also on nodes where leases may not run.
      tolerations: [{operator: Exists}]
      containers:
        - name: node-agent
          image: ionosphere/provider:0.5.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/node-agent]
          args:
            - --listen=0.0.0.0:9105
            - --metrics=0.0.0.0:9106
            - --scratch=/scratch
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          ports:
            - {name: reports, containerPort: 9105, protocol: TCP}
            - {name: metrics, containerPort: 9106, protocol: TCP}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
          # Benchmarks need the processors: no CPU limit, but a low priority.
          resources:
            requests: {cpu: 10m, memory: 32Mi, ephemeral-storage: 16Mi}
            limits: {memory: 64Mi, ephemeral-storage: 300Mi}
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
      volumes:
        - name: scratch
          emptyDir: {sizeLimit: 256Mi}
---
# Source: ionosphere-provider/templates/guards.yaml
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: node-guard
  namespace: ionosphere
  labels:
    network.ionosphere/part: node-guard
    app.kubernetes.io/name: node-guard
    app.kubernetes.io/part-of: ionosphere
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
spec:
  selector:
    matchLabels: {network.ionosphere/part: node-guard}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: "25%"}}
  template:
    metadata:
      labels:
        network.ionosphere/part: node-guard
        app.kubernetes.io/name: node-guard
        app.kubernetes.io/part-of: ionosphere
        app.kubernetes.io/version: "0.5.0"
        app.kubernetes.io/managed-by: Helm
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      # The firewall and the connection tracking are those of the node's network.
      hostNetwork: true
      securityContext: {runAsUser: 0, runAsGroup: 0, seccompProfile: {type: RuntimeDefault}}
      tolerations: [{operator: Exists}]
      containers:
        - name: node-guard
          image: ionosphere/provider:0.5.0
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/node-agent, guard, run]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [NET_ADMIN, NET_RAW]}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: record, mountPath: /var/lib/ionosphere}
            - {name: run, mountPath: /run}
      volumes:
        - name: record
          hostPath: {path: /var/lib/ionosphere-guard/ionosphere, type: DirectoryOrCreate}
        # For the lock file of iptables.
        - name: run
          emptyDir: {sizeLimit: 1Mi}
---
# Source: ionosphere-provider/templates/provider.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: provider
  namespace: ionosphere
  labels:
    network.ionosphere/part: provider
    app.kubernetes.io/name: provider
    app.kubernetes.io/part-of: ionosphere
    app.kubernetes.io/version: "0.5.0"
    app.kubernetes.io/managed-by: Helm
spec:
  replicas: 1
  serviceName: provider
  # With the other policy, a pod that never became ready is not replaced after a correction.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {network.ionosphere/part: provider}
  template:
    metadata:
      labels:
        network.ionosphere/part: provider
        app.kubernetes.io/name: provider
        app.kubernetes.io/part-of: ionosphere
        app.kubernetes.io/version: "0.5.0"
        app.kubernetes.io/managed-by: Helm
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      serviceAccountName: provider
      # Open bids are seen through, and running requests and transactions may finish; workloads keep running.
      terminationGracePeriodSeconds: 145
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        # Helm 3 and `kubectl apply` identify a container's ports by number alone, so a changed range would lose TCP or
        # UDP ports. With the range in its name, the container is replaced instead.
        - name: provider-20000-20099
          image: ionosphere/provider:0.5.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            # A subfolder of the volume, so that the daemon creates it with access for itself only.
            - {name: IONO_PROVIDER__DATA_DIR, value: /var/lib/ionosphere/provider}
            - {name: IONO_PROVIDER__CHAIN__ADDRESS_BOOK, value: /etc/ionosphere/addresses.json}
            # On the volume: the pod of a lost node may still be running beside its successor.
            - {name: IONO_PROVIDER__CHAIN__SENDER__LOCK_DIR, value: /var/lib/ionosphere/locks}
            - {name: IONO_PROVIDER__KEYS__HOT_KEY, value: /etc/ionosphere-keys/hot-key.json}
            - {name: IONO_PROVIDER__KEYS__PASSPHRASE_FILE, value: /etc/ionosphere-keys/hot-key.passphrase}
            - {name: IONO_PROVIDER__LISTEN__LEASE_API, value: "0.0.0.0:8443"}
            - {name: IONO_PROVIDER__LISTEN__HTTP, value: "0.0.0.0:8080"}
            - {name: IONO_PROVIDER__LISTEN__HTTPS, value: "0.0.0.0:8444"}
            - {name: IONO_PROVIDER__LISTEN__PORTS, value: "20000-20099"}
            - {name: IONO_PROVIDER__RUNTIME__ENGINE, value: kubernetes}
            - name: IONO_PROVIDER__RUNTIME__KUBERNETES__NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__PROBE_IMAGE, value: "ionosphere/provider:0.5.0"}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__CHALLENGE_IMAGE, value: "ionosphere/provider:0.5.0"}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__GUARDS, value: "true"}
            - {name: IONO_PROVIDER__TELEMETRY__LISTEN, value: "0.0.0.0:9464"}
          ports:
            - {name: metrics, containerPort: 9464, protocol: TCP}
            - {name: lease-api, containerPort: 8443, hostPort: 8443, protocol: TCP}
            - {name: http, containerPort: 8080, hostPort: 80, protocol: TCP}
            - {name: https, containerPort: 8444, hostPort: 443, protocol: TCP}
            - {containerPort: 20000, hostPort: 20000, protocol: TCP}
            - {containerPort: 20000, hostPort: 20000, protocol: UDP}
            - {containerPort: 20001, hostPort: 20001, protocol: TCP}
            - {containerPort: 20001, hostPort: 20001, protocol: UDP}
            - {containerPort: 20002, hostPort: 20002, protocol: TCP}
            - {containerPort: 20002, hostPort: 20002, protocol: UDP}
            - {containerPort: 20003, hostPort: 20003, protocol: TCP}
            - {containerPort: 20003, hostPort: 20003, protocol: UDP}
            - {containerPort: 20004, hostPort: 20004, protocol: TCP}
            - {containerPort: 20004, hostPort: 20004, protocol: UDP}
            - {containerPort: 20005, hostPort: 20005, protocol: TCP}
            - {containerPort: 20005, hostPort: 20005, protocol: UDP}
            - {containerPort: 20006, hostPort: 20006, protocol: TCP}
            - {containerPort: 20006, hostPort: 20006, protocol: UDP}
            - {containerPort: 20007, hostPort: 20007, protocol: TCP}
            - {containerPort: 20007, hostPort: 20007, protocol: UDP}
            - {containerPort: 20008, hostPort: 20008, protocol: TCP}
            - {containerPort: 20008, hostPort: 20008, protocol: UDP}
            - {containerPort: 20009, hostPort: 20009, protocol: TCP}
            - {containerPort: 20009, hostPort: 20009, protocol: UDP}
            - {containerPort: 20010, hostPort: 20010, protocol: TCP}
            - {containerPort: 20010, hostPort: 20010, protocol: UDP}
            - {containerPort: 20011, hostPort: 20011, protocol: TCP}
            - {containerPort: 20011, hostPort: 20011, protocol: UDP}
            - {containerPort: 20012, hostPort: 20012, protocol: TCP}
            - {containerPort: 20012, hostPort: 20012, protocol: UDP}
            - {containerPort: 20013, hostPort: 20013, protocol: TCP}
            - {containerPort: 20013, hostPort: 20013, protocol: UDP}
            - {containerPort: 20014, hostPort: 20014, protocol: TCP}
            - {containerPort: 20014, hostPort: 20014, protocol: UDP}
            - {containerPort: 20015, hostPort: 20015, protocol: TCP}
            - {containerPort: 20015, hostPort: 20015, protocol: UDP}
            - {containerPort: 20016, hostPort: 20016, protocol: TCP}
            - {containerPort: 20016, hostPort: 20016, protocol: UDP}
            - {containerPort: 20017, hostPort: 20017, protocol: TCP}
            - {containerPort: 20017, hostPort: 20017, protocol: UDP}
            - {containerPort: 20018, hostPort: 20018, protocol: TCP}
            - {containerPort: 20018, hostPort: 20018, protocol: UDP}
            - {containerPort: 20019, hostPort: 20019, protocol: TCP}
            - {containerPort: 20019, hostPort: 20019, protocol: UDP}
            - {containerPort: 20020, hostPort: 20020, protocol: TCP}
            - {containerPort: 20020, hostPort: 20020, protocol: UDP}
            - {containerPort: 20021, hostPort: 20021, protocol: TCP}
            - {containerPort: 20021, hostPort: 20021, protocol: UDP}
            - {containerPort: 20022, hostPort: 20022, protocol: TCP}
            - {containerPort: 20022, hostPort: 20022, protocol: UDP}
            - {containerPort: 20023, hostPort: 20023, protocol: TCP}
            - {containerPort: 20023, hostPort: 20023, protocol: UDP}
            - {containerPort: 20024, hostPort: 20024, protocol: TCP}
            - {containerPort: 20024, hostPort: 20024, protocol: UDP}
            - {containerPort: 20025, hostPort: 20025, protocol: TCP}
            - {containerPort: 20025, hostPort: 20025, protocol: UDP}
            - {containerPort: 20026, hostPort: 20026, protocol: TCP}
            - {containerPort: 20026, hostPort: 20026, protocol: UDP}
            - {containerPort: 20027, hostPort: 20027, protocol: TCP}
            - {containerPort: 20027, hostPort: 20027, protocol: UDP}
            - {containerPort: 20028, hostPort: 20028, protocol: TCP}
            - {containerPort: 20028, hostPort: 20028, protocol: UDP}
            - {containerPort: 20029, hostPort: 20029, protocol: TCP}
            - {containerPort: 20029, hostPort: 20029, protocol: UDP}
            - {containerPort: 20030, hostPort: 20030, protocol: TCP}
            - {containerPort: 20030, hostPort: 20030, protocol: UDP}
            - {containerPort: 20031, hostPort: 20031, protocol: TCP}
            - {containerPort: 20031, hostPort: 20031, protocol: UDP}
            - {containerPort: 20032, hostPort: 20032, protocol: TCP}
            - {containerPort: 20032, hostPort: 20032, protocol: UDP}
            - {containerPort: 20033, hostPort: 20033, protocol: TCP}
            - {containerPort: 20033, hostPort: 20033, protocol: UDP}
            - {containerPort: 20034, hostPort: 20034, protocol: TCP}
            - {containerPort: 20034, hostPort: 20034, protocol: UDP}
            - {containerPort: 20035, hostPort: 20035, protocol: TCP}
            - {containerPort: 20035, hostPort: 20035, protocol: UDP}
            - {containerPort: 20036, hostPort: 20036, protocol: TCP}
            - {containerPort: 20036, hostPort: 20036, protocol: UDP}
            - {containerPort: 20037, hostPort: 20037, protocol: TCP}
            - {containerPort: 20037, hostPort: 20037, protocol: UDP}
            - {containerPort: 20038, hostPort: 20038, protocol: TCP}
            - {containerPort: 20038, hostPort: 20038, protocol: UDP}
            - {containerPort: 20039, hostPort: 20039, protocol: TCP}
            - {containerPort: 20039, hostPort: 20039, protocol: UDP}
            - {containerPort: 20040, hostPort: 20040, protocol: TCP}
            - {containerPort: 20040, hostPort: 20040, protocol: UDP}
            - {containerPort: 20041, hostPort: 20041, protocol: TCP}
            - {containerPort: 20041, hostPort: 20041, protocol: UDP}
            - {containerPort: 20042, hostPort: 20042, protocol: TCP}
            - {containerPort: 20042, hostPort: 20042, protocol: UDP}
            - {containerPort: 20043, hostPort: 20043, protocol: TCP}
            - {containerPort: 20043, hostPort: 20043, protocol: UDP}
            - {containerPort: 20044, hostPort: 20044, protocol: TCP}
            - {containerPort: 20044, hostPort: 20044, protocol: UDP}
            - {containerPort: 20045, hostPort: 20045, protocol: TCP}
            - {containerPort: 20045, hostPort: 20045, protocol: UDP}
            - {containerPort: 20046, hostPort: 20046, protocol: TCP}
            - {containerPort: 20046, hostPort: 20046, protocol: UDP}
            - {containerPort: 20047, hostPort: 20047, protocol: TCP}
            - {containerPort: 20047, hostPort: 20047, protocol: UDP}
            - {containerPort: 20048, hostPort: 20048, protocol: TCP}
            - {containerPort: 20048, hostPort: 20048, protocol: UDP}
            - {containerPort: 20049, hostPort: 20049, protocol: TCP}
            - {containerPort: 20049, hostPort: 20049, protocol: UDP}
            - {containerPort: 20050, hostPort: 20050, protocol: TCP}
            - {containerPort: 20050, hostPort: 20050, protocol: UDP}
            - {containerPort: 20051, hostPort: 20051, protocol: TCP}
            - {containerPort: 20051, hostPort: 20051, protocol: UDP}
            - {containerPort: 20052, hostPort: 20052, protocol: TCP}
            - {containerPort: 20052, hostPort: 20052, protocol: UDP}
            - {containerPort: 20053, hostPort: 20053, protocol: TCP}
            - {containerPort: 20053, hostPort: 20053, protocol: UDP}
            - {containerPort: 20054, hostPort: 20054, protocol: TCP}
            - {containerPort: 20054, hostPort: 20054, protocol: UDP}
            - {containerPort: 20055, hostPort: 20055, protocol: TCP}
            - {containerPort: 20055, hostPort: 20055, protocol: UDP}
            - {containerPort: 20056, hostPort: 20056, protocol: TCP}
            - {containerPort: 20056, hostPort: 20056, protocol: UDP}
            - {containerPort: 20057, hostPort: 20057, protocol: TCP}
            - {containerPort: 20057, hostPort: 20057, protocol: UDP}
            - {containerPort: 20058, hostPort: 20058, protocol: TCP}
            - {containerPort: 20058, hostPort: 20058, protocol: UDP}
            - {containerPort: 20059, hostPort: 20059, protocol: TCP}
            - {containerPort: 20059, hostPort: 20059, protocol: UDP}
            - {containerPort: 20060, hostPort: 20060, protocol: TCP}
            - {containerPort: 20060, hostPort: 20060, protocol: UDP}
            - {containerPort: 20061, hostPort: 20061, protocol: TCP}
            - {containerPort: 20061, hostPort: 20061, protocol: UDP}
            - {containerPort: 20062, hostPort: 20062, protocol: TCP}
            - {containerPort: 20062, hostPort: 20062, protocol: UDP}
            - {containerPort: 20063, hostPort: 20063, protocol: TCP}
            - {containerPort: 20063, hostPort: 20063, protocol: UDP}
            - {containerPort: 20064, hostPort: 20064, protocol: TCP}
            - {containerPort: 20064, hostPort: 20064, protocol: UDP}
            - {containerPort: 20065, hostPort: 20065, protocol: TCP}
            - {containerPort: 20065, hostPort: 20065, protocol: UDP}
            - {containerPort: 20066, hostPort: 20066, protocol: TCP}
            - {containerPort: 20066, hostPort: 20066, protocol: UDP}
            - {containerPort: 20067, hostPort: 20067, protocol: TCP}
            - {containerPort: 20067, hostPort: 20067, protocol: UDP}
            - {containerPort: 20068, hostPort: 20068, protocol: TCP}
            - {containerPort: 20068, hostPort: 20068, protocol: UDP}
            - {containerPort: 20069, hostPort: 20069, protocol: TCP}
            - {containerPort: 20069, hostPort: 20069, protocol: UDP}
            - {containerPort: 20070, hostPort: 20070, protocol: TCP}
            - {containerPort: 20070, hostPort: 20070, protocol: UDP}
            - {containerPort: 20071, hostPort: 20071, protocol: TCP}
            - {containerPort: 20071, hostPort: 20071, protocol: UDP}
            - {containerPort: 20072, hostPort: 20072, protocol: TCP}
            - {containerPort: 20072, hostPort: 20072, protocol: UDP}
            - {containerPort: 20073, hostPort: 20073, protocol: TCP}
            - {containerPort: 20073, hostPort: 20073, protocol: UDP}
            - {containerPort: 20074, hostPort: 20074, protocol: TCP}
            - {containerPort: 20074, hostPort: 20074, protocol: UDP}
            - {containerPort: 20075, hostPort: 20075, protocol: TCP}
            - {containerPort: 20075, hostPort: 20075, protocol: UDP}
            - {containerPort: 20076, hostPort: 20076, protocol: TCP}
            - {containerPort: 20076, hostPort: 20076, protocol: UDP}
            - {containerPort: 20077, hostPort: 20077, protocol: TCP}
            - {containerPort: 20077, hostPort: 20077, protocol: UDP}
            - {containerPort: 20078, hostPort: 20078, protocol: TCP}
            - {containerPort: 20078, hostPort: 20078, protocol: UDP}
            - {containerPort: 20079, hostPort: 20079, protocol: TCP}
            - {containerPort: 20079, hostPort: 20079, protocol: UDP}
            - {containerPort: 20080, hostPort: 20080, protocol: TCP}
            - {containerPort: 20080, hostPort: 20080, protocol: UDP}
            - {containerPort: 20081, hostPort: 20081, protocol: TCP}
            - {containerPort: 20081, hostPort: 20081, protocol: UDP}
            - {containerPort: 20082, hostPort: 20082, protocol: TCP}
            - {containerPort: 20082, hostPort: 20082, protocol: UDP}
            - {containerPort: 20083, hostPort: 20083, protocol: TCP}
            - {containerPort: 20083, hostPort: 20083, protocol: UDP}
            - {containerPort: 20084, hostPort: 20084, protocol: TCP}
            - {containerPort: 20084, hostPort: 20084, protocol: UDP}
            - {containerPort: 20085, hostPort: 20085, protocol: TCP}
            - {containerPort: 20085, hostPort: 20085, protocol: UDP}
            - {containerPort: 20086, hostPort: 20086, protocol: TCP}
            - {containerPort: 20086, hostPort: 20086, protocol: UDP}
            - {containerPort: 20087, hostPort: 20087, protocol: TCP}
            - {containerPort: 20087, hostPort: 20087, protocol: UDP}
            - {containerPort: 20088, hostPort: 20088, protocol: TCP}
            - {containerPort: 20088, hostPort: 20088, protocol: UDP}
            - {containerPort: 20089, hostPort: 20089, protocol: TCP}
            - {containerPort: 20089, hostPort: 20089, protocol: UDP}
            - {containerPort: 20090, hostPort: 20090, protocol: TCP}
            - {containerPort: 20090, hostPort: 20090, protocol: UDP}
            - {containerPort: 20091, hostPort: 20091, protocol: TCP}
            - {containerPort: 20091, hostPort: 20091, protocol: UDP}
            - {containerPort: 20092, hostPort: 20092, protocol: TCP}
            - {containerPort: 20092, hostPort: 20092, protocol: UDP}
            - {containerPort: 20093, hostPort: 20093, protocol: TCP}
            - {containerPort: 20093, hostPort: 20093, protocol: UDP}
            - {containerPort: 20094, hostPort: 20094, protocol: TCP}
            - {containerPort: 20094, hostPort: 20094, protocol: UDP}
            - {containerPort: 20095, hostPort: 20095, protocol: TCP}
            - {containerPort: 20095, hostPort: 20095, protocol: UDP}
            - {containerPort: 20096, hostPort: 20096, protocol: TCP}
            - {containerPort: 20096, hostPort: 20096, protocol: UDP}
            - {containerPort: 20097, hostPort: 20097, protocol: TCP}
            - {containerPort: 20097, hostPort: 20097, protocol: UDP}
            - {containerPort: 20098, hostPort: 20098, protocol: TCP}
            - {containerPort: 20098, hostPort: 20098, protocol: UDP}
            - {containerPort: 20099, hostPort: 20099, protocol: TCP}
            - {containerPort: 20099, hostPort: 20099, protocol: UDP}
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            initialDelaySeconds: 30
            failureThreshold: 6
          # Ready as soon as tenants are served. /readyz also fails in an RPC outage, which must not make tenants
          # unreachable.
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - {name: config, mountPath: /etc/ionosphere, readOnly: true}
            - {name: keys, mountPath: /etc/ionosphere-keys, readOnly: true}
            - {name: data, mountPath: /var/lib/ionosphere}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: provider-config}
        - name: keys
          secret: {secretName: provider-keys, defaultMode: 0440}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
