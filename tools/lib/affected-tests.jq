# Turns the output of `cargo metadata` into a filter of nextest, which selects the tests that a change can affect.
#   $changed   the changed files, one a line, from the repository's root

def has_changed(condition): any($changed | split("\n")[]; condition);

# A change of a package's tests affects these alone. Any other change also affects the packages that use it.
def filter_of_package($root):
  (.manifest_path | ltrimstr($root) | rtrimstr("Cargo.toml")) as $folder
  | if has_changed(startswith($folder) and (startswith($folder + "tests/") | not)) then "rdeps(=\(.name))"
    elif has_changed(startswith($folder)) then "package(=\(.name))"
    else empty
    end;

# Files outside of packages, as regular expressions, with the tests that read them.
def readers_of_files: {
  "^Cargo\\.(toml|lock)$": "all()",
  "^contracts/(src|script)/": "rdeps(=iono-bindings)",
  "^examples/": "package(=iono-manifest) | test(/(^|::)examples::/)",
  "^portal/": "test(portal) | package(=iono-portal-api)",
  "^deploy/(kubernetes|testbed)/": "package(=iono-runtime-kubernetes) | test(kubernetes)",
  "^(deploy/systemd/|deploy/[a-z]+\\.toml|tools/install-)": "test(/^(install|unit|config)::/)",
  "\\.md$": "test(/(^|::)(docs|document|([a-z]+_)?guide)::|mentions/)"
};

def filters_of_other_files:
  readers_of_files
  | to_entries[]
  | .key as $pattern
  | select(has_changed(test($pattern)))
  | .value;

(.workspace_root + "/") as $root
| [
    (.packages[] | filter_of_package($root)),
    filters_of_other_files,
    # These read the whole repository.
    "test(/^(documentation|layout|modules)::/)"
  ]
| join(" | ")
