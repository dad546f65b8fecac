# Sourced by `cluster`: enforces network policies with iptables. Whenever a policy, pod or namespace changes, all rules
# are computed again, one chain for each pod and direction (policy.jq), and replaced atomically. Unknown pods are
# blocked, so that a new pod cannot send before its policies are in force.
# shellcheck shell=bash

start_policy() {
  start policy bash -c "$(declare -f follow_policies changes enforce list_objects); RUN=$RUN; API_PORT=$API_PORT; HERE=$HERE; PODS=$PODS
    KUBECONFIG=$RUN/admin.conf; export KUBECONFIG; follow_policies"
  until_true 30 "network policy" iptables -C FORWARD -j TESTBED
}

follow_policies() {
  while true; do
    enforce
    # Three watches write to one pipe; changes within 0.1 s are combined. The API server ends each watch after about
    # half an hour, so each is restarted by itself: otherwise its changes would be missed while the others run.
    while read -r _; do
      while read -r -t 0.1 _; do :; done
      enforce
    done < <(
      for kind in pods networkpolicies namespaces; do
        while true; do
          changes "$kind"
          sleep 0.5
        done &
      done
      wait
    )
    # The API server is gone: keep the current rules.
    sleep 1
  done
}

# changes KIND: prints a line whenever an object changes in a way that the rules depend on.
changes() {
  local -A known
  local event uid state fields='{.metadata.uid} {.metadata.generation} {.metadata.labels} {.status.podIP} {.status.phase}'
  kubectl get "$1" --all-namespaces --watch --output-watch-events \
    --output "jsonpath={.type} ${fields//\{./\{.object.}"'{"\n"}' 2>/dev/null |
    while read -r event uid state; do
      [ "$event" = MODIFIED ] && [ "${known[$uid]}" = "$state" ] || echo
      known[$uid]=$state
    done
}

enforce() {
  local state old
  state=$(list_objects api/v1/pods apis/networking.k8s.io/v1/networkpolicies api/v1/namespaces) || return 0
  old=$(iptables-save -t filter | sed -nE 's/^:(TESTBED[^ ]*) .*/\1/p')
  gojq -r --slurp --arg pods "$PODS" --arg old "$old" -f "$HERE/policy.jq" <<<"$state" >"$RUN/policy.rules"
  iptables-restore --wait --noflush <"$RUN/policy.rules" || { echo "refused:"; cat "$RUN/policy.rules"; return 0; }
  local chain
  for chain in FORWARD INPUT; do
    iptables --wait -C $chain -j TESTBED 2>/dev/null || iptables --wait -I $chain 1 -j TESTBED
  done
}

stop_policy() {
  stop policy
  remove_rules TESTBED
}

# remove_rules NAMES: deletes all chains whose names start like this, and the rules that jump to them.
remove_rules() {
  local table rules
  for table in filter nat mangle; do
    rules=$(iptables-save -t $table)
    {
      echo "*$table"
      sed -nE "s/^-A ((PREROUTING|INPUT|FORWARD|OUTPUT|POSTROUTING) .*-j ($1).*)/-D \\1/p" <<<"$rules"
      sed -nE "s/^:(($1)[^ ]*) .*/:\1 - [0:0]/p" <<<"$rules"
      sed -nE "s/^:(($1)[^ ]*) .*/-X \1/p" <<<"$rules"
      echo COMMIT
    } | iptables-restore --wait --noflush
  done
}
