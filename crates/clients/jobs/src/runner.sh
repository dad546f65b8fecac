#!/bin/sh
# The main process of a job's container. Its arguments are the job's command, which it runs once for each request.
# A task descends from this process and not of the client's shell session, so it outlives a broken connection.
#
# Protocol
#   follower.sh asks for a run by writing the line `RUN TASK RANK LEADER` into the pipe /job/start. RUN is a number
#   that is unique within the job. The command gets the other three as IONO_TASK, IONO_RANK and IONO_LEADER.
#   A request for the run that exists is ignored, so a client may repeat it. This script answers with files:
#
#     /job/run-RUN/           exists once the run has started; the start of the next run deletes it
#     /job/run-RUN/stdout     the command's standard output so far
#     /job/run-RUN/stderr     its standard error so far
#     /job/run-RUN/exit-CODE  exists once the command has ended and both logs are complete. The code is in the
#                             name, since an empty file needs no room on a full disk
#     /job/run-RUN/ended      exists once the command has ended, while its logs may still grow
#     /job/run-RUN/cause-WHY  tells what the code does not: `memory`, `disk`, `setup`, `restart`, and from stop.sh
#                             `stopped`, `killed`
#     /job/run-RUN/session-ID names the session of the command's processes
#     /job/run-RUN/halting    exists once halt.sh has signalled the command, which then gets no exit code
#     /job/run-RUN/halted     exists if all its processes have ended before the provider killed the container
#     /job/current            the line `RUN RANK TASK` of the latest run, for a client on another computer
#     /job/workdir            a link from workdir.sh to the command's folder, if that is in the image
#     /job/full               exists if a run could not start for lack of room; no run starts after that
#
#   A client follows jobs that other releases have started, so the line and the files must stay as they are.
#
# Environment
#   IONO_OUT       the folder for outputs, if the job has one; each run gets it empty
#   IONO_DETACHED  if set, the command's output also goes to the container's log
#   IONO_ONCE      if set, the container ends after the first run, with the command's exit code
#   IONO_HOLD      the seconds for which such a container stays after its run, unless the client makes /job/release
#   IONO_SETUP     a line for the shell, which runs before the command until it has succeeded once
#   IONO_CHECKPOINT  a folder; each run gets it with what the client has put into /job/restore, or else empty
#
# Rules for this file
#   It runs in the tenant's image, so it is POSIX sh and uses only what both coreutils and BusyBox have.
#   Its variables start with `iono_`, since an assignment to a variable of the tenant would reach the command.
#   Files are made with `true >FILE`, since a failing `: >FILE` would end the shell.
#   scripts.rs removes comment lines and indentation, so no quoted text may span lines.

# The exit codes of processes that SIGKILL and SIGTERM have ended.
iono_killed_code=137
iono_terminated_code=143
iono_idle_check_seconds=900
iono_thaw_check_seconds=2
iono_log_grace_seconds=2
iono_exit_delay_seconds=2
iono_day_seconds=86400
# A disk that does not take this much more counts as full.
iono_probe_bytes=1048576

make_pipes() {
  mkdir -p /job/work || return
  [ -p /job/end ] || mkfifo /job/end || return
  [ -p /job/start ] || mkfifo /job/start
}

# Without the pipes nothing can run. The container stays, so that follower.sh can tell the client what the image lacks.
# One that runs once ends instead, and its lease with it.
give_up() {
  if [ -n "$IONO_ONCE" ]; then
    exit 1
  fi
  exec sleep "$iono_day_seconds"
}

# has_ended RUN_FOLDER
has_ended() {
  set -- "$1"/exit-*
  [ -e "$1" ]
}

has_any_run() {
  set -- /job/run-*
  [ -d "$1" ]
}

# /job is a volume. A run in it that has no exit code was killed by a restart of the container.
mark_killed_runs() {
  for iono_folder in /job/run-*; do
    if [ -d "$iono_folder" ] && ! has_ended "$iono_folder"; then
      true >"$iono_folder/cause-restart"
      true >"$iono_folder/exit-$iono_killed_code"
    fi
  done
}

# A client may be lost before it asks for the run. This ends the container, and so the bill, once no more inputs arrive.
end_if_abandoned() {
  iono_previous_size=
  while sleep "$iono_idle_check_seconds"; do
    if has_any_run; then
      return
    fi
    iono_size=$(du -s /job) || return
    if [ "$iono_size" = "$iono_previous_size" ]; then
      kill "$$"
    fi
    iono_previous_size=$iono_size
  done
}

# A script of the client that holds the command still lists its processes in /job/frozen-PID. It may die meanwhile.
thaw_if_abandoned() {
  while sleep "$iono_thaw_check_seconds" && kill -0 "$$"; do
    for iono_list in /job/frozen-*; do
      if [ -e "$iono_list" ] && ! kill -0 "${iono_list##*-}"; then
        # shellcheck disable=SC2046 # It is a list.
        kill -CONT $(cat "$iono_list")
        rm -f "$iono_list"
      fi
    done
  done
}

place_checkpoint() {
  rm -rf "$IONO_CHECKPOINT" /job/snapshot-*
  mkdir -p /job/restore "${IONO_CHECKPOINT%/*}" || return
  mv /job/restore "$IONO_CHECKPOINT"
}

# Deletes what the previous run has left, and fails if the disk is full. The run's folder is made last, since it tells
# the client that the run has started.
prepare_run() {
  rm -rf /job/run-* /job/workdir /job/gathered /job/stdout /job/stderr ${IONO_OUT:+"$IONO_OUT"}
  # The command writes into pipes, since its `>/dev/stderr` would truncate a file.
  mkfifo /job/stdout /job/stderr || return
  mkdir -p /job/work ${IONO_OUT:+"$IONO_OUT"} || return
  if [ -n "$IONO_CHECKPOINT" ]; then
    place_checkpoint || return
  fi
  echo "$iono_run $IONO_RANK $IONO_TASK" >/job/current || return
  mkdir "$iono_folder"
}

# Starts the two processes that copy the pipes into the run's logs.
start_log_copiers() {
  if [ -n "$IONO_DETACHED" ]; then
    tee "$iono_folder/stdout" </job/stdout &
    iono_stdout_copier=$!
    tee "$iono_folder/stderr" </job/stderr >&2 &
    iono_stderr_copier=$!
  else
    cat </job/stdout >"$iono_folder/stdout" &
    iono_stdout_copier=$!
    cat </job/stderr >"$iono_folder/stderr" &
    iono_stderr_copier=$!
  fi
}

# run_command PROGRAM [ARGUMENT...]
run_command() {
  (
    cd /job/work || exit
    export IONO_TASK IONO_RANK IONO_LEADER
    read -r iono_session _ </proc/self/stat
    true >"$iono_folder/session-$iono_session"
    # In a process group of its own, the command's `kill 0` does not end this script. Not every image has setsid.
    exec ${iono_setsid:+"$iono_setsid"} "$@"
  ) </dev/null >&4 2>&5 3<&- 4>&- 5>&-
}

# The setup writes to standard error, so that a task's standard output is the same on a new lease and on a used one.
# A restart of the container may lose what it has installed, so only a variable remembers it.
set_up_once() {
  if [ -z "$IONO_SETUP" ] || [ -n "$iono_is_set_up" ]; then
    return
  fi
  run_command /bin/sh -c "$IONO_SETUP" 4>&5
  iono_code=$?
  if [ -e "$iono_folder/cause-stopped" ] || [ -e "$iono_folder/halting" ]; then
    return "$iono_killed_code"
  elif [ "$iono_code" -ne 0 ]; then
    true >"$iono_folder/cause-setup"
    return "$iono_code"
  fi
  iono_is_set_up=1
}

# Prints how many processes of this container the kernel has killed for lack of memory, by cgroup v2 or v1.
count_memory_kills() {
  cat /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control 2>/dev/null |
    while read -r iono_key iono_count; do
      [ "$iono_key" != oom_kill ] || echo "$iono_count"
    done
}

explain_failure() {
  if [ "$(count_memory_kills)" != "$iono_memory_kills" ]; then
    true >"$iono_folder/cause-memory"
  elif ! head -c "$iono_probe_bytes" /dev/zero 2>/dev/null >/job/probe; then
    true >"$iono_folder/cause-disk"
  fi
  rm -f /job/probe
}

# run_task PROGRAM [ARGUMENT...]
# Sets `iono_code`. The pipes stay open from the setup to the command, since the copiers end when they are closed.
run_task() {
  iono_memory_kills=$(count_memory_kills)
  exec 4>/job/stdout 5>/job/stderr
  set_up_once && run_command "$@"
  iono_code=$?
  true >"$iono_folder/ended"
  exec 4>&- 5>&-
  [ "$iono_code" -eq 0 ] || explain_failure
}

# is_replaced FOLDER
# Whether the command has a folder of its own, `iono_own`, where workdir.sh had put a link to this one.
# shellcheck disable=SC3013 # POSIX has -ef since 2024, and dash and BusyBox have had it for long.
is_replaced() {
  iono_own=/job/workdir/${1#/job/work/}
  [ -n "$1" ] && [ -d "$iono_own" ] && ! [ "$iono_own" -ef "$1" ]
}

# Brings such folders to the volume, from which they are fetched. Two checkpoints must not be mixed.
gather_folders() {
  if is_replaced "$IONO_CHECKPOINT"; then
    cp -RPp "$iono_own/." /job/gathered || return
    rm -rf "$IONO_CHECKPOINT"
    mv /job/gathered "$IONO_CHECKPOINT" || return
  fi
  if is_replaced "$IONO_OUT"; then
    cp -RPpf "$iono_own/." "$IONO_OUT"
  fi
}

hold_outputs() {
  # A command that has failed without writing anything, as after a typo, is not worth days of rent.
  if [ "$iono_code" -ne 0 ] && [ -z "$(ls -A "$IONO_OUT" 2>/dev/null; ls -A "$IONO_CHECKPOINT" 2>/dev/null)" ]; then
    return
  fi
  iono_held_seconds=0
  while [ "$iono_held_seconds" -lt "${IONO_HOLD:-0}" ] && [ ! -e /job/release ]; do
    sleep 1
    iono_held_seconds=$((iono_held_seconds + 1))
  done
}

# A process that the command has left behind may hold the pipes open, so the copiers get only a short time.
wait_for_log_copiers() {
  (
    # A program may still handle the signal of stop.sh when the shell around it has died of it.
    while [ -e "$iono_folder/stopping" ]; do
      sleep 1
    done
    sleep "$iono_log_grace_seconds" || exit
    kill "$iono_stdout_copier" "$iono_stderr_copier"
  ) >/dev/null 2>&1 &
  iono_timer=$!
  wait "$iono_stdout_copier" "$iono_stderr_copier"
  kill "$iono_timer" 2>/dev/null
}

# serve_requests PROGRAM [ARGUMENT...]
serve_requests() {
  # The pipe is opened for writing too, so that it has no end when a client's session closes it.
  exec 3<>/job/start
  while read -r iono_run IONO_TASK IONO_RANK IONO_LEADER <&3; do
    iono_folder=/job/run-$iono_run
    if [ -d "$iono_folder" ] || [ -e /job/full ]; then
      continue
    fi
    if ! prepare_run; then
      true >/job/full
      continue
    fi

    start_log_copiers
    run_task "$@"
    # A handler may well exit with 0, but the work is not done, and the container is about to end.
    if [ -e "$iono_folder/halting" ]; then
      return "$iono_terminated_code"
    fi
    wait_for_log_copiers
    if ! gather_folders 2>>"$iono_folder/stderr"; then
      iono_code=1
      explain_failure
    fi
    true >"$iono_folder/exit-$iono_code"

    if [ -n "$IONO_ONCE" ]; then
      # A client that follows the run gets the time to see its end.
      sleep "$iono_exit_delay_seconds"
      hold_outputs
      return "$iono_code"
    fi
  done
}

# serve_in_background PROGRAM [ARGUMENT...]
# A shell handles no signal while it waits for a command, so another process has to run the tasks. With `&`, that one
# and all tasks would ignore SIGINT for good. So it starts in the foreground of a go-between, and kills that.
# It gets its standard error as descriptor 7, and writes its exit code to descriptor 6.
serve_in_background() {
  (
    read -r iono_go_between _ </proc/self/stat
    (
      kill -KILL "$iono_go_between"
      (serve_requests "$@") 2>&7 6>&- 7>&-
      echo "$?" >&6
    )
    # A shell starts no process for its last command.
    true
  )
}

make_pipes || give_up
mark_killed_runs
iono_setsid=$(command -v setsid)
if [ -n "$IONO_ONCE" ]; then
  end_if_abandoned >/dev/null 2>&1 &
fi
if [ -n "$IONO_CHECKPOINT" ]; then
  thaw_if_abandoned >/dev/null 2>&1 &
fi

exec 6<>/job/end
# The shell would report the death of the go-between in the container's log.
serve_in_background "$@" 7>&2 2>/dev/null
# An image may name another stop signal than SIGTERM.
trap 'halt_run; exit "$iono_terminated_code"' TERM INT QUIT
read -r iono_code <&6
exit "$iono_code"
