# Prometheus for daemons on the same machine, at their default `telemetry.listen`. Remove those that you do not run.
# The rules and the dashboard need these names of jobs.
global:
  scrape_interval: 15s
  evaluation_interval: 1m

rule_files: [alerts.yml]

scrape_configs:
  - job_name: ionosphere-provider
    static_configs: [{targets: ["127.0.0.1:9464"]}]
  - job_name: ionosphere-matchmaker
    static_configs: [{targets: ["127.0.0.1:9465"]}]
  - job_name: ionosphere-slark
    static_configs: [{targets: ["127.0.0.1:9466"]}]
  - job_name: ionosphere-fizz
    static_configs: [{targets: ["127.0.0.1:9184"]}]
  - job_name: ionosphere-storage-node
    static_configs: [{targets: ["127.0.0.1:9468"]}]
  - job_name: ionosphere-indexer
    static_configs: [{targets: ["127.0.0.1:9469"]}]
  - job_name: ionosphere-vpn-node
    static_configs: [{targets: ["127.0.0.1:9470"]}]
