#!/bin/sh
# Runs in the client's shell session in a job's container. It passes the client's requests on to runner.sh, and reports
# what the files of runner.sh say. The client holds all that has to last, so a new session continues a broken one.
#
# Protocol
#   The client writes a request of one line, and reads the whole answer before it writes the next.
#
#   Request  RUN TASK RANK LEADER STDOUT_OFFSET STDERR_OFFSET PAUSE
#     Starts the run unless it exists; runner.sh describes the first four words. The offsets count the bytes of each
#     log that the client has already. The answer comes when the run has ended, or after five pauses of PAUSE seconds.
#
#   Answer   STATE STDOUT_BYTES STDERR_BYTES HAS_OUTPUTS
#     The line is followed by that many new bytes of standard output, and then of standard error. STATE is one of:
#       waiting  the run has not started
#       restore  it waits until the client has sent its checkpoint, and has made the file /job/restored-RUN
#       full     it cannot start, since the disk is full
#       taken    it may not start, since another computer has taken the lease over
#       running  it runs, or more of its logs is left than one answer holds
#       0..255   its exit code; this answer completes both logs. Each file cause-WHY of the run adds `:WHY`
#     HAS_OUTPUTS is 1 if STATE is not `running` and the folder IONO_OUT has something in it, and 0 otherwise.
#
#   The request `address` is answered like a running task whose standard output is the container's IP addresses.
#   With the argument `onlooker`, this script starts no run and changes no file.
#   If the image lacks a program that a job needs, the only answer is the line `lacks PROGRAM`.
#
#   node.rs writes the requests, and follower_response.rs reads the answers.
#
# Rules for this file
#   It runs in the tenant's image, so it is POSIX sh and uses only what both coreutils and BusyBox have.
#   It has to work with the runner.sh of every release.
#   scripts.rs removes comment lines and indentation, so no quoted text may span lines.

# The most bytes of each log in one answer. follower_response.rs refuses more.
max_log_bytes=262144
role=$1

# require_programs PROGRAM...
require_programs() {
  for program; do
    if ! command -v "$program" >/dev/null; then
      echo "lacks $program"
      exit
    fi
  done
}

answer_with_address() {
  address=$(hostname -i 2>/dev/null)
  printf 'running %s 0 0\n%s' "${#address}" "$address"
}

lacks_checkpoint() {
  [ -n "$IONO_CHECKPOINT" ] && [ ! -e "/job/restored-$run" ]
}

# A computer that takes an array over writes the number of its first run into /job/first-run. A run of the earlier client
# would delete the outputs that the new one waits for.
is_taken_over() {
  [ -s /job/first-run ] && [ "$run" -lt "$(cat /job/first-run)" ]
}

# The pipe is missing until runner.sh has started. The client then gets `waiting`, and asks again.
ask_for_start() {
  if [ ! -d "$folder" ] && [ -p /job/start ] && ! lacks_checkpoint && ! is_taken_over; then
    echo "$run $task $rank $leader" >/job/start
  fi
}

# Sets `state` to the run's exit code if it ends within five pauses, and to `running` otherwise.
wait_for_exit() {
  state=running
  for _ in 1 2 3 4 5; do
    # Not every `sleep` takes fractions of a second.
    sleep "$pause" 2>/dev/null || sleep 1
    set -- "$folder"/exit-*
    if [ -e "$1" ]; then
      state=${1##*-}
      for cause in "$folder"/cause-*; do
        [ ! -e "$cause" ] || state=$state:${cause##*-}
      done
      return
    fi
  done
}

# Sets `state` to the reason why the run has no folder.
explain_missing_run() {
  if [ -e /job/full ]; then
    state=full
  elif is_taken_over; then
    state=taken
  elif lacks_checkpoint; then
    state=restore
  else
    state=waiting
  fi
}

# count_new_bytes LOG OFFSET
# Sets `new_bytes` to the number of bytes that this answer has of a log, and sets `is_behind` if more are left.
count_new_bytes() {
  new_bytes=0
  if [ -s "$1" ]; then
    log_bytes=$(wc -c <"$1")
    new_bytes=$((log_bytes - $2))
  fi
  if [ "$new_bytes" -lt 0 ]; then
    new_bytes=0
  elif [ "$new_bytes" -gt "$max_log_bytes" ]; then
    new_bytes=$max_log_bytes
    is_behind=1
  fi
}

has_output_files() {
  [ -n "$IONO_OUT" ] && [ -n "$(ls -A "$IONO_OUT")" ]
}

# send_log LOG OFFSET BYTES
send_log() {
  if [ "$3" -gt 0 ]; then
    tail -c "+$(($2 + 1))" "$1" | head -c "$3"
  fi
}

# The state is read before the logs are measured, so the logs are complete if the answer has an exit code.
answer_with_run() {
  # The rest of a long log is sent without delay.
  if [ -n "$is_behind" ]; then
    pause=0
  fi
  wait_for_exit
  if [ ! -d "$folder" ]; then
    explain_missing_run
  fi

  is_behind=
  count_new_bytes "$folder/stdout" "$stdout_offset"
  stdout_bytes=$new_bytes
  count_new_bytes "$folder/stderr" "$stderr_offset"
  stderr_bytes=$new_bytes
  # The client stops asking when it gets the exit code, so that has to wait for the last bytes.
  if [ -n "$is_behind" ]; then
    state=running
  fi

  has_outputs=0
  if [ "$state" != running ] && has_output_files; then
    has_outputs=1
  fi

  echo "$state $stdout_bytes $stderr_bytes $has_outputs"
  send_log "$folder/stdout" "$stdout_offset" "$stdout_bytes"
  send_log "$folder/stderr" "$stderr_offset" "$stderr_bytes"
}

require_programs cat head ls mkdir mkfifo rm sleep tail tee wc
if [ -n "$IONO_CHECKPOINT" ]; then
  require_programs cp du find grep md5sum mv readlink rmdir stat
fi
is_behind=
while read -r run task rank leader stdout_offset stderr_offset pause; do
  if [ "$run" = address ]; then
    answer_with_address
  elif [ "$role" = onlooker ]; then
    folder=/job/run-$run
    answer_with_run
  else
    folder=/job/run-$run
    # Another computer removes this file to see whether a client is here.
    [ -e /job/followed ] || true >/job/followed
    ask_for_start
    answer_with_run
  fi
done
