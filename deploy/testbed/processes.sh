# Sourced by `cluster` and `api-server`: common settings, and functions that start and stop processes. $RUN is the
# folder of one cluster, $API_PORT and $ETCD_PORT are its ports.
# The other parts read the variables that are set here.
# shellcheck shell=bash disable=SC2034

TESTBED=$IONO_CACHE/kubernetes
VERSION=1.34.3
BIN=$TESTBED/$VERSION/bin
NODE=testbed
PODS=10.244.0.0/24
NODE_IP=10.245.0.1
SERVICES=10.96.0.0/16
API_IP=10.96.0.1
# Fewer garbage collections: tests are short of CPU, not of memory.
export GOGC=300

# start NAME COMMAND...: starts it in the background with a log and a pid file, unless it is running.
start() {
  local name=$1
  shift
  if is_running "$name"; then return; fi
  setsid "$@" >"$RUN/$name.log" 2>&1 </dev/null &
  echo "$! $(start_time_of $!)" >"$RUN/$name.pid"
}

# Zombies and other processes that reuse the pid do not count.
is_running() {
  local pid start_time
  read -r pid start_time 2>/dev/null <"$RUN/$1.pid" || return 1
  [ -n "$start_time" ] && [ "$(start_time_of "$pid")" = "$start_time" ] && ! grep -qs '^State:.Z' "/proc/$pid/status"
}

# Start time of a process in clock ticks.
start_time_of() { sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d ' ' -f 20; }

# stop NAME: ends it and its child processes, by SIGKILL after ten seconds.
stop() {
  is_running "$1" || { rm -f "$RUN/$1.pid"; return 0; }
  local pid
  read -r pid _ <"$RUN/$1.pid"
  kill -- "-$pid" 2>/dev/null || true
  for _ in $(seq 100); do is_running "$1" || break; sleep 0.1; done
  kill -9 -- "-$pid" 2>/dev/null || true
  rm -f "$RUN/$1.pid"
}

# list_objects PATH...: prints a JSON list for each path of the API, for a small part of the CPU time that kubectl takes.
list_objects() {
  curl --silent --fail --fail-early --cacert "$RUN/pki/ca.crt" --cert "$RUN/pki/admin.crt" --key "$RUN/pki/admin.key" \
    --user-agent testbed "${@/#/https://127.0.0.1:$API_PORT/}"
}

# until_true SECONDS WHAT COMMAND...
until_true() {
  local seconds=$1 what=$2
  shift 2
  for _ in $(seq $((seconds * 5))); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done
  die "no $what after $seconds s; the logs are in $RUN"
}
