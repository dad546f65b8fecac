#!/usr/bin/env bash
# Stands in for each target of the Makefile: fake-part.sh TARGET [PART]. Files in $CONTROL say how it ends.
set -euo pipefail
name=$1${2:+-$2}
echo "$name" >>"$CONTROL/started"
[ "$(cat source)" = committed ]
echo "changed by $name" >source

case $1 in
  demo) [ "$RUNTIME" = docker ] || touch "$CONTROL/cluster" ;;
  package) mkdir -p target/packages && git rev-parse HEAD >target/packages/tarball ;;
  bench)
    [ "$(cat "$PACKAGES/tarball")" = "$(git rev-parse HEAD)" ]
    sed -i "s/old $2/new $2/" bench/results.json
    ;;
esac

if [ -e "$CONTROL/hang-$name" ]; then
  # In a process group of its own, as a test of nextest is.
  set -m
  sleep 600 &
  set +m
  echo "$$ $!" >"$CONTROL/hanging.new"
  mv "$CONTROL/hanging.new" "$CONTROL/hanging"
  exec sleep 600
fi
[ ! -e "$CONTROL/fail-$name" ]
