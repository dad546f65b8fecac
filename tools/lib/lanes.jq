# Turns the output of `cargo metadata` into the lanes of `make test-all`: an object with a filter of nextest for each.
#
# Every Rust test is in exactly one lane. The suites `e2e` and `iono` cross all products, so there a test is in the lane
# that its top module is named after. Any other test is in the lane of its package's folder.

# The beginnings of the folders of each lane's packages. The lane `market` has all the others.
def folders: {
  provider: ["crates/hosting/", "provider/agent/", "provider/fizz/", "provider/host/", "provider/node/", "provider/testkit/"],
  slark: ["crates/puzzles/", "crates/slark/", "slark/"],
  jobs: ["crates/clients/jobs/"],
  services: ["crates/services/"],
  storage: ["crates/storage/", "operator/indexer/", "provider/storage/"],
  functions: ["crates/functions/", "provider/functions/", "provider/runner/"],
  vpn: ["crates/usage/vpn/", "crates/usage/vpn-protocol/", "provider/vpn/"],
  portal: ["crates/portal/"]
};

def packages_in($folders):
  (.workspace_root + "/") as $root
  | .packages[]
  | (.manifest_path | ltrimstr($root)) as $manifest
  | select(any($folders[]; . as $folder | $manifest | startswith($folder)))
  | "package(=\(.name))";

def modules_named($lane): "(kind(test) & binary(/^(e2e|iono)$/) & test(/^\($lane)::/))";

def filter_of($lane): [packages_in(folders[$lane]), modules_named($lane)] | join(" | ");

. as $metadata
| folders
| with_entries(.key as $lane | .value = ($metadata | filter_of($lane)))
| {market: "not (\(join(" | ")))"} + .
