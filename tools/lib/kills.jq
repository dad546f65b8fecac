# Counts the fail-points of $daemon in target/faults.json, and fails if it was killed at too few of them.

def min_fail_points: 12;

map(select(.daemon == $daemon))
| length
| if . >= min_fail_points then .
  else error("the \($daemon) was killed at \(.) fail-points, and \(min_fail_points) are required")
  end
