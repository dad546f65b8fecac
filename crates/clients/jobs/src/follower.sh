# Runs in the client's shell session. Each request starts a run unless it exists, waits a moment for its end, and is
# answered by a line `STATE STDOUT_BYTES STDERR_BYTES HAS_OUTPUTS` and that many bytes of each log.
for program in cat head ls mkdir mkfifo rm sleep tail tee wc; do
  command -v $program >/dev/null || { echo "lacks $program"; exit; }
done

unsent() { # FILE OFFSET
  bytes=0
  [ ! -s "$1" ] || bytes=$(($(wc -c <"$1") - $2))
  [ $bytes -ge 0 ] || bytes=0
  [ $bytes -le 262144 ] || bytes=262144 state=running is_behind=1
}

while read -r run task rank leader stdout_at stderr_at pause; do
  if [ "$run" = address ]; then
    address=$(hostname -i 2>/dev/null)
    printf 'running %s 0 0\n%s' ${#address} "$address"
    continue
  fi
  folder=/job/run-$run
  [ -d "$folder" ] || [ ! -p /job/start ] || echo "$run $task $rank $leader" >/job/start
  [ -z "$is_behind" ] || pause=0
  state=running is_behind=
  for _ in 1 2 3 4 5; do
    sleep "$pause" 2>/dev/null || sleep 1
    set -- "$folder"/exit-*
    [ ! -e "$1" ] || { state=${1##*-}; break; }
  done
  [ -d "$folder" ] || state=waiting
  [ $state != waiting ] || [ ! -e /job/full ] || state=full
  unsent "$folder/stdout" "$stdout_at"; stdout_bytes=$bytes
  unsent "$folder/stderr" "$stderr_at"; stderr_bytes=$bytes
  has_outputs=0
  [ $state = running ] || [ -z "$IONO_OUT" ] || [ -z "$(ls -A "$IONO_OUT")" ] || has_outputs=1
  echo "$state $stdout_bytes $stderr_bytes $has_outputs"
  [ $stdout_bytes = 0 ] || tail -c +$((stdout_at + 1)) "$folder/stdout" | head -c $stdout_bytes
  [ $stderr_bytes = 0 ] || tail -c +$((stderr_at + 1)) "$folder/stderr" | head -c $stderr_bytes
done
