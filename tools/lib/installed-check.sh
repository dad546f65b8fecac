#!/usr/bin/env bash
# One check of tools/test-installed, which starts this script in a mount namespace and in an empty home.
#   installed-check.sh devnet|launch FOLDER_TO_HIDE…
set -euo pipefail

LAUNCH_LIMIT_SECONDS=120
START_LIMIT_SECONDS=60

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

check_devnet() {
  local url answer
  trap 'iono devnet stop --delete' EXIT
  iono devnet
  iono devnet manifest >hello.yaml
  iono deploy hello.yaml | tee deployed.txt
  url=$(awk '$1 == "url" { print $2; exit }' deployed.txt)
  [ -n "$url" ] || die "\`iono deploy\` printed no URL"
  answer=$(curl --fail --silent --show-error --max-time 60 "$url")
  [[ $answer = "hello from "* ]] || die "$url answers: $answer"
  echo "$answer"
}

# Prints the URL of the Anvil that writes to anvil.log, once it listens.
anvil_url() {
  local address deadline=$((SECONDS + START_LIMIT_SECONDS))
  while [ "$SECONDS" -lt "$deadline" ]; do
    address=$(sed -n 's/^Listening on //p' anvil.log)
    if [ -n "$address" ]; then
      echo "http://$address"
      return
    fi
    sleep 0.2
  done
  die "Anvil did not start: $(cat anvil.log)"
}

check_launch() {
  local rpc started took
  touch anvil.log
  anvil --port 0 --block-time 1 --config-out anvil.json >anvil.log 2>&1 &
  anvil_process=$!
  trap 'kill "$anvil_process"' EXIT
  rpc=$(anvil_url)
  (umask 077 && jq --raw-output '.private_keys[0]' anvil.json >deployer.key)
  iono admin plan --rpc "$rpc" >network.toml

  started=$SECONDS
  iono admin deploy --rpc "$rpc" --plan network.toml --private-key-file deployer.key --out addresses.json
  took=$((SECONDS - started))

  iono admin check --rpc "$rpc" --address-book addresses.json
  echo "the launch took $took seconds"
  [ "$took" -le "$LAUNCH_LIMIT_SECONDS" ] || die "a launch may take $LAUNCH_LIMIT_SECONDS seconds"
}

check=$1
shift
hide "$@"
"check_$check"
