{{- /* A guard on each node. The provider instructs it by commands in its pod, so it has no port and no token. */}}
{{- if .Values.guards }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: node-guard
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ionosphere-provider.labels" (list . "node-guard") | nindent 4 }}
spec:
  selector:
    matchLabels: {network.ionosphere/part: node-guard}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: "25%"}}
  template:
    metadata:
      labels: {{- include "ionosphere-provider.labels" (list . "node-guard") | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 10
      # The firewall and the connection tracking are those of the node's network.
      hostNetwork: true
      securityContext: {runAsUser: 0, runAsGroup: 0, seccompProfile: {type: RuntimeDefault}}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      tolerations: [{operator: Exists}]
      containers:
        - name: node-guard
          image: {{ include "ionosphere-provider.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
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
          hostPath: {path: /var/lib/ionosphere-guard/{{ .Release.Namespace }}, type: DirectoryOrCreate}
        # For the lock file of iptables.
        - name: run
          emptyDir: {sizeLimit: 1Mi}
{{- end }}
