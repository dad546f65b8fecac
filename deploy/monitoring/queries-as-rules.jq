# Turns the queries of a Grafana dashboard into recording rules, whose syntax promtool can check.

# Grafana fills in this variable, and Prometheus does not know it.
def without_variables: gsub("\\$__rate_interval"; "1m");

[.panels[].targets[]?.expr | {record: "query", expr: without_variables}] as $rules
| {groups: [{name: "dashboard", rules: $rules}]}
