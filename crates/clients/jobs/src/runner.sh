# The main process of a job's container; its arguments are the command. Each line of /job/start runs it once, so that a
# task outlives the connection that started it. The exit code is in a file's name, which needs no room on a full disk.
has_ended() { set -- "$1"/exit-*; [ -e "$1" ]; }

mkdir -p /job/work && { [ -p /job/start ] || mkfifo /job/start; } || { [ -z "$IONO_ONCE" ] || exit 1; exec sleep 86400; }
for iono_run in /job/run-*; do
  [ ! -d "$iono_run" ] || has_ended "$iono_run" || true >"$iono_run/exit-137"
done
# In a process group of its own, a command's `kill 0` does not end this script.
iono_setsid=$(command -v setsid)
# If the client has gone before the start, the lease ends once no more inputs come.
[ -z "$IONO_ONCE" ] || while sleep 900 && set -- /job/run-* && [ ! -d "$1" ] && iono_size=$(du -s /job); do
  [ "$iono_size" != "$iono_last" ] || kill $$
  iono_last=$iono_size
done >/dev/null 2>&1 &
exec 3<>/job/start
while read -r iono_run IONO_TASK IONO_RANK IONO_LEADER <&3; do
  iono_run=/job/run-$iono_run
  [ ! -d "$iono_run" ] && [ ! -e /job/full ] || continue
  rm -rf /job/run-* /job/stdout /job/stderr ${IONO_OUT:+"$IONO_OUT"}
  # Pipes, since `>/dev/stderr` would truncate a file.
  mkfifo /job/stdout /job/stderr && mkdir -p /job/work ${IONO_OUT:+"$IONO_OUT"} && mkdir "$iono_run" ||
    { true >/job/full; continue; }
  if [ -n "$IONO_DETACHED" ]; then
    tee "$iono_run/stdout" </job/stdout & iono_copies=$!
    tee "$iono_run/stderr" </job/stderr >&2 &
  else
    cat </job/stdout >"$iono_run/stdout" & iono_copies=$!
    cat </job/stderr >"$iono_run/stderr" &
  fi
  iono_copies="$iono_copies $!"
  (cd /job/work && export IONO_TASK IONO_RANK IONO_LEADER && exec $iono_setsid "$@") </dev/null >/job/stdout 2>/job/stderr 3<&-
  iono_code=$?
  # A process that the command has left may hold the pipes.
  (sleep 2 && kill $iono_copies) >/dev/null 2>&1 & iono_timer=$!
  wait $iono_copies
  kill $iono_timer 2>/dev/null
  true >"$iono_run/exit-$iono_code"
  # A client that follows gets the time to see the end.
  [ -z "$IONO_ONCE" ] || { sleep 2; exit $iono_code; }
done
