# Paths of caches and tools for all scripts here. Source it; it writes no files.
# shellcheck shell=bash
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
IONO_CACHE=${IONO_CACHE:-$HOME/.cache/ionosphere}
export ROOT IONO_CACHE
# Outside the clone, so that a fresh clone reuses earlier builds.
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$IONO_CACHE/target}
# This machine, as the names of Foundry's packages have it: linux-amd64, darwin-arm64 and so on.
PLATFORM=$(uname -sm | tr '[:upper:] ' '[:lower:]-' | sed 's/x86_64/amd64/; s/aarch64/arm64/')
for tool in forge anvil cast; do PATH=$ROOT/node_modules/@foundry-rs/$tool-$PLATFORM/bin:$PATH; done
export PATH=$IONO_CACHE/venv/bin:$IONO_CACHE/proofs/bin:$IONO_CACHE/bin:$HOME/.cargo/bin:$PATH
# Docker and Kubernetes are Go programs: they collect garbage less often, for some more memory.
export GOGC=${GOGC:-300}

# Installs those of these Debian packages that are missing.
apt_install() {
  local missing=() package
  for package in "$@"; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing+=("$package")
  done
  [ ${#missing[@]} -gt 0 ] || return 0
  [ "$(id -u)" = 0 ] || die "these packages are missing and need root: ${missing[*]}"
  say "installing ${missing[*]}"
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

# Has clippy check the code while it is built: a run of its own would compile every dependency once more.
lint_while_building() { export RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings; }

# Builds all that tests need. `--all-targets` would also compile the unit tests that a manifest turns off.
build_tests() { cargo build --workspace --bins --tests --examples --bench '*'; }

# Runs a build of Rust while tools/setup installs the rest, which mostly waits for downloads. Setup is in the foreground, so
# that its failure is the last thing on the screen.
while_setting_up() { # PURPOSE COMMAND…
  tools/setup compiler
  in_background "${@:2}"
  tools/setup "$1"
  wait_for_background
}

# Starts a command in a process group of its own, which ends with this script.
in_background() { # COMMAND…
  set -m
  "$@" </dev/null &
  BACKGROUND_GROUP=$!
  set +m
  trap 'kill -- "-$BACKGROUND_GROUP" 2>/dev/null || true' EXIT
}

wait_for_background() {
  wait "$BACKGROUND_GROUP"
  trap - EXIT
}

# Installs the npm packages of a folder, unless they are there.
npm_install() {
  [ ! -d "$1/node_modules" ] || [ "$1/package-lock.json" -nt "$1/node_modules/.package-lock.json" ] || return 0
  say "installing the npm packages of $2"
  (cd "$1" && npm ci --no-audit --no-fund --silent && touch node_modules/.package-lock.json)
}

STARTED=${STARTED:-$(date +%s)}
export STARTED
say() { printf '\033[1m[%3ds]\033[0m %s\n' "$(($(date +%s) - STARTED))" "$*" >&2; }
die() { printf 'error: %s\n' "$*" >&2; exit 1; }
