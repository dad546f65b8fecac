# Sourced by `cluster`: DNS for pods. A hosts file with all Services is kept up to date and served at the node's
# address. Names outside the cluster are not resolved.
# shellcheck shell=bash

start_dns() {
  touch "$RUN/names"
  start dns dnsmasq --keep-in-foreground --user=root --no-hosts --no-resolv --bind-interfaces \
    --listen-address="$NODE_IP" --addn-hosts="$RUN/names" --local=/cluster.local/ --pid-file="$RUN/dnsmasq.pid"
  start dns-watch bash -c "$(declare -f follow_services write_names list_objects); RUN=$RUN; API_PORT=$API_PORT
    KUBECONFIG=$RUN/admin.conf; export KUBECONFIG; follow_services"
}

# Rewrites the hosts file whenever a Service changes; combines changes within 0.2 s.
follow_services() {
  while true; do
    while read -r _; do
      while read -r -t 0.2 _; do :; done
      write_names
    done < <(kubectl get services --all-namespaces --watch --output name 2>/dev/null)
    # The API server is gone: keep the current names.
    sleep 1
  done
}

write_names() {
  list_objects api/v1/services |
    gojq -r '.items[] | select(.spec.clusterIP) | "\(.spec.clusterIP) \(.metadata.name).\(.metadata.namespace).svc.cluster.local"' |
    grep -v '^None' >"$RUN/names.new" || return 0
  cmp -s "$RUN/names.new" "$RUN/names" && return
  cp "$RUN/names.new" "$RUN/names"
  kill -HUP "$(cat "$RUN/dnsmasq.pid")"
}
