#!/usr/bin/env bash
# Runs the program REAL_IONO, and gives the devnet that it starts a paymaster.
set -euo pipefail

if [ "$*" = devnet ] || [[ $* = "devnet --with "* ]]; then
  exec "$REAL_IONO" "$@" --with paymaster
fi
exec "$REAL_IONO" "$@"
