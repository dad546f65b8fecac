# Counts the fail-points in target/faults.json by daemon, and fails if a daemon was killed at too few of them.

def min_fail_points: 12;

group_by(.daemon)
| map({(.[0].daemon): length})
| add
| if .provider >= min_fail_points and .matchmaker >= min_fail_points then .
  else error("fewer than \(min_fail_points) fail-points of a daemon: \(.)")
  end
