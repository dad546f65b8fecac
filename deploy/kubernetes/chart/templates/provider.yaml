{{- /* A single replica: two daemons with one key would bid against each other, so the old pod ends before the new one starts. */}}
{{- $tenants := .Values.ports.tenants }}
{{- if or (lt (int $tenants.last) (int $tenants.first)) (gt (sub (int $tenants.last) (int $tenants.first)) 999) }}
{{- fail "ports.tenants: last is not before first, and there are at most 1000 of them" }}
{{- end }}
{{- /* With a load balancer, no ports of the node are used. */}}
{{- $balanced := and .Values.service.enabled (eq .Values.service.type "LoadBalancer") }}
{{- /* This field is immutable: an existing installation keeps its value. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace "provider" }}
{{- $policy := dig "spec" "podManagementPolicy" "Parallel" ($installed | default dict) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: provider
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ionosphere-provider.labels" (list . "provider") | nindent 4 }}
spec:
  replicas: 1
  serviceName: provider
  # With the other policy, a pod that never became ready is not replaced after a correction.
  podManagementPolicy: {{ $policy }}
  selector:
    matchLabels: {network.ionosphere/part: provider}
  template:
    metadata:
      labels: {{- include "ionosphere-provider.labels" (list . "provider") | nindent 8 }}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9464"}
    spec:
      serviceAccountName: provider
      # Open bids are seen through, and running requests and transactions may finish; workloads keep running.
      terminationGracePeriodSeconds: 145
      securityContext: {{- include "ionosphere-provider.podSecurity" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        # Helm 3 and `kubectl apply` identify a container's ports by number alone, so a changed range would lose TCP or
        # UDP ports. With the range in its name, the container is replaced instead.
        - name: provider-{{ $tenants.first }}-{{ $tenants.last }}
          image: {{ include "ionosphere-provider.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "ionosphere-provider.containerSecurity" . | nindent 12 }}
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
            - {name: IONO_PROVIDER__LISTEN__PORTS, value: "{{ $tenants.first }}-{{ $tenants.last }}"}
            - {name: IONO_PROVIDER__RUNTIME__ENGINE, value: kubernetes}
            - name: IONO_PROVIDER__RUNTIME__KUBERNETES__NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__PROBE_IMAGE, value: {{ include "ionosphere-provider.image" . | quote }}}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__CHALLENGE_IMAGE, value: {{ include "ionosphere-provider.image" . | quote }}}
            {{- if .Values.guards }}
            - {name: IONO_PROVIDER__RUNTIME__KUBERNETES__GUARDS, value: "true"}
            {{- end }}
            - {name: IONO_PROVIDER__TELEMETRY__LISTEN, value: "0.0.0.0:9464"}
          ports:
            - {name: metrics, containerPort: 9464, protocol: TCP}
            {{- if $balanced }}
            - {name: lease-api, containerPort: 8443, protocol: TCP}
            - {name: http, containerPort: 8080, protocol: TCP}
            - {name: https, containerPort: 8444, protocol: TCP}
            {{- else }}
            - {name: lease-api, containerPort: 8443, hostPort: {{ .Values.ports.leaseApi }}, protocol: TCP}
            - {name: http, containerPort: 8080, hostPort: {{ .Values.ports.http }}, protocol: TCP}
            - {name: https, containerPort: 8444, hostPort: {{ .Values.ports.https }}, protocol: TCP}
            {{- range $port := untilStep (int $tenants.first) (add1 (int $tenants.last) | int) 1 }}
            - {containerPort: {{ $port }}, hostPort: {{ $port }}, protocol: TCP}
            - {containerPort: {{ $port }}, hostPort: {{ $port }}, protocol: UDP}
            {{- end }}
            {{- end }}
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            initialDelaySeconds: 30
            failureThreshold: 6
          # Ready as soon as tenants are served. /readyz also fails in an RPC outage, which must not make tenants
          # unreachable.
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/ionosphere, readOnly: true}
            - {name: keys, mountPath: /etc/ionosphere-keys, readOnly: true}
            - {name: data, mountPath: /var/lib/ionosphere}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Values.config }}}
        - name: keys
          secret: {secretName: {{ .Values.keys }}, defaultMode: 0440}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {sizeLimit: {{ .Values.persistence.size }}}
        {{- end }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
  {{- end }}
---
# The pod's DNS name in the cluster, for metrics collectors.
apiVersion: v1
kind: Service
metadata:
  name: provider
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ionosphere-provider.labels" (list . "provider") | nindent 4 }}
spec:
  selector: {network.ionosphere/part: provider}
  clusterIP: None
  ports:
    - {name: metrics, port: 9464, targetPort: metrics, protocol: TCP}
{{- if .Values.service.enabled }}
{{- $root := . }}
{{- /* Separate from the Service above, since a headless Service cannot get an address later. There is one for each protocol:
     many load balancers support only one, and Helm 3 identifies a Service's ports by number alone. Tenants' ports are left out
     with NodePorts, whose numbers differ from the port behind them. */}}
{{- $numbered := ne .Values.service.type "NodePort" }}
{{- range $protocol := $numbered | ternary (list "TCP" "UDP") (list "TCP") }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ if eq $protocol "TCP" }}provider-public{{ else }}provider-public-udp{{ end }}
  namespace: {{ $root.Release.Namespace }}
  labels: {{- include "ionosphere-provider.labels" (list $root "provider") | nindent 4 }}
  {{- with $root.Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {network.ionosphere/part: provider}
  type: {{ $root.Values.service.type }}
  # Keeps the client's address.
  {{- if ne $root.Values.service.type "ClusterIP" }}
  externalTrafficPolicy: Local
  {{- end }}
  # Tenants are served even while the provider's own checks fail.
  publishNotReadyAddresses: true
  ports:
    {{- if eq $protocol "TCP" }}
    - {name: lease-api, port: {{ $root.Values.ports.leaseApi }}, targetPort: lease-api, protocol: TCP}
    - {name: http, port: {{ $root.Values.ports.http }}, targetPort: http, protocol: TCP}
    - {name: https, port: {{ $root.Values.ports.https }}, targetPort: https, protocol: TCP}
    {{- end }}
    {{- range $port := $numbered | ternary (untilStep (int $tenants.first) (add1 (int $tenants.last) | int) 1) list }}
    - {name: tenants-{{ $port }}, port: {{ $port }}, targetPort: {{ $port }}, protocol: {{ $protocol }}}
    {{- end }}
{{- end }}
{{- end }}
