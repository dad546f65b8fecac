#!/usr/bin/env bash
# Waits until its stdin ends. Then it ends a page's shell and its background programs, and deletes the devnet in IONO_HOME.
# Usage: cleanup.sh PROCESS_GROUP
shell_group=$1

read -r _
kill -KILL -- "-$shell_group"
if [ -d "$IONO_HOME/devnet" ]; then
  iono devnet stop --delete >/dev/null
fi
