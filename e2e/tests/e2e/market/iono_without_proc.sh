#!/usr/bin/env bash
# Runs the program REAL_IONO in a mount namespace with nothing in /proc, which is what it finds on macOS.
set -euo pipefail

# The devnet stands for a network that others run, on Linux.
if [ "${1:-}" = devnet ]; then
  exec "$REAL_IONO" "$@"
fi

# In a user namespace of its own, every user may mount.
exec unshare --map-root-user --mount sh -c 'mount -t tmpfs none /proc && exec "$@"' sh "$REAL_IONO" "$@"
