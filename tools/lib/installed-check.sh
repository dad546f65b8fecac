#!/usr/bin/env bash
# One check of tools/test-installed, which starts this script in a mount namespace and in an empty home.
#   installed-check.sh devnet|launch|join|wheel [FOLDER_TO_HIDE…]
# The release workflow runs `launch` on macOS too, without hiding anything. So that check has to work with Bash 3.2.
set -euo pipefail

LAUNCH_LIMIT_SECONDS=120
START_LIMIT_SECONDS=60
DEVNET_RPC=http://127.0.0.1:8545
DEVNET_IMAGE=ionosphere/devnet:local

die() { printf 'error: %s\n' "$*" >&2; exit 1; }

hide() { # FOLDER…
  local folder tool path
  for folder in "$@"; do
    [ ! -d "$folder" ] || mount -t tmpfs -o ro none "$folder"
  done
  for tool in node solc; do
    path=$(command -v "$tool") || continue
    mount --bind /dev/null "$path"
  done
}

# The URL in deployed.txt has to answer as the devnet's image does.
require_answer() {
  local url answer
  url=$(awk '$1 == "url" { print $2; exit }' deployed.txt)
  [ -n "$url" ] || die "\`iono deploy\` printed no URL"
  answer=$(curl --fail --silent --show-error --max-time 60 "$url")
  [[ $answer = "hello from "* ]] || die "$url answers: $answer"
  echo "$answer"
}

check_devnet() {
  trap 'iono devnet stop --delete' EXIT
  iono devnet
  iono devnet manifest >hello.yaml
  iono deploy hello.yaml | tee deployed.txt
  require_answer
}

# Runs a command as a user who has nothing but the programs.
as_tenant() { HOME=$PWD/tenant PATH=$TENANT_PROGRAMS:$PATH "$@"; }

check_join() {
  local server
  mkdir site tenant
  touch site.log
  python3 -u -m http.server --bind 127.0.0.1 --directory site 0 >site.log 2>&1 &
  server_process=$!
  trap 'kill "$server_process"; iono devnet stop --delete' EXIT
  server=$(listening_url site.log)
  iono devnet
  iono admin publish "$DEVNET_RPC" --starter-image "$DEVNET_IMAGE" --out site/network.json

  as_tenant iono init "$server/network.json"
  as_tenant iono faucet
  as_tenant iono deploy tenant/.config/iono/hello.yaml | tee deployed.txt
  require_answer
}

check_wheel() {
  check_join
  as_tenant python "$(dirname "$0")/rent_with_wheel.py" "$DEVNET_IMAGE"
}

# Prints the URL of the server that writes to this log, once it listens.
listening_url() { # LOG
  local address deadline=$((SECONDS + START_LIMIT_SECONDS))
  while [ "$SECONDS" -lt "$deadline" ]; do
    address=$(sed -nE 's/^(Listening|Serving HTTP) on .*(127\.0\.0\.1:[0-9]+).*/\2/p' "$1")
    if [ -n "$address" ]; then
      echo "http://$address"
      return
    fi
    sleep 0.2
  done
  die "the server did not start: $(cat "$1")"
}

check_launch() {
  local rpc started took
  touch anvil.log
  anvil --port 0 --block-time 1 --config-out anvil.json >anvil.log 2>&1 &
  anvil_process=$!
  trap 'kill "$anvil_process"' EXIT
  rpc=$(listening_url anvil.log)
  (umask 077 && jq --raw-output '.private_keys[0]' anvil.json >deployer.key)
  iono admin plan --rpc "$rpc" >network.toml

  started=$SECONDS
  iono admin deploy --rpc "$rpc" --plan network.toml --private-key-file deployer.key --out addresses.json
  took=$((SECONDS - started))

  iono admin check --rpc "$rpc" --address-book addresses.json
  echo "the launch took $took seconds"
  [ "$took" -le "$LAUNCH_LIMIT_SECONDS" ] || die "a launch may take $LAUNCH_LIMIT_SECONDS seconds"

  iono admin publish "$rpc" --address-book addresses.json --out network.json
  iono init network.json
  iono faucet
  iono deposit 10
}

check=$1
shift
[ $# = 0 ] || hide "$@"
"check_$check"
