#!/usr/bin/env bash
# Runs `make` with these arguments in the current folder, and then removes what would disturb the next part: the
# containers of killed tests, and a test cluster that the part has started, as the demo on Kubernetes does.
set -uo pipefail

had_cluster=
if deploy/testbed/cluster is-up; then had_cluster=1; fi

clean_up() {
  tools/sweep
  if [ -z "$had_cluster" ] && deploy/testbed/cluster is-up; then deploy/testbed/cluster down; fi
}
trap clean_up EXIT

make "$@"
