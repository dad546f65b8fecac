# Sourced by `cluster`: installs Debian's packages, and conda-forge's build of Kubernetes once for all clones.
# shellcheck shell=bash

# gojq runs at each change of a pod, and starts much faster than jq.
install_packages() {
  apt_install etcd-server containerd runc containernetworking-plugins conntrack iptables iproute2 busybox-static \
    dnsmasq-base openssl curl gojq python3-venv
}

# py-rattler installs conda packages on a machine that has no conda.
install_kubernetes() {
  local prefix=${BIN%/bin} installer=$TESTBED/installer
  if [ ! -e "$prefix/complete" ]; then
    say "installing Kubernetes $VERSION from conda-forge"
    python3 -m venv "$installer"
    "$installer/bin/pip" install --quiet py-rattler==0.30.0
    "$installer/bin/python" - "$prefix" "$installer/packages" kubernetes-{server,node,client}"==$VERSION" <<'PYTHON'
import asyncio
import os
import sys

import rattler


async def install(prefix: str, cache: str, *specs: str) -> None:
    records = await rattler.solve(["conda-forge"], specs, virtual_packages=rattler.VirtualPackage.detect())
    await rattler.install(records, prefix, cache_dir=cache, show_progress=False)


asyncio.run(install(*sys.argv[1:]))
# A thread of rattler may still use the interpreter, and crashes if that is finalised.
os._exit(0)
PYTHON
    rm -rf "$installer"
    touch "$prefix/complete"
  fi
  mkdir -p "$IONO_CACHE/bin"
  ln -sf "$BIN/kubectl" "$IONO_CACHE/bin/kubectl"
}
