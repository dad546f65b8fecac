# Tests of alerts.yml for `promtool test rules`. The daemons named `good` must cause no alert.
rule_files: [alerts.yml]

tests:
  - name: a daemon that is down, stuck, or has never read a block
    interval: 1m
    input_series:
      - {series: 'up{job="ionosphere-provider", instance="good"}', values: 1 1 0 1x10}
      - {series: 'iono_chain_cursor{job="ionosphere-provider", instance="good"}', values: 0+30x13}
      - {series: 'up{job="ionosphere-slark", instance="down"}', values: 0x13}
      - {series: 'up{job="ionosphere-matchmaker", instance="stuck"}', values: 1x13}
      - {series: 'iono_chain_cursor{job="ionosphere-matchmaker", instance="stuck"}', values: 1 2 3x11}
      - {series: 'up{job="ionosphere-fizz", instance="never"}', values: 1x13}
      - {series: 'up{job="other", instance="down"}', values: 0x13}
    promql_expr_test:
      - expr: &firing count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="IonosphereDaemonDown", instance="down"}', value: 1}
          - {labels: '{alertname="IonosphereNoNewBlocks", instance="stuck"}', value: 1}
          - {labels: '{alertname="IonosphereNoNewBlocks", instance="never"}', value: 1}

  - name: faults that last
    interval: 1m
    input_series:
      - {series: 'iono_chain_head{instance="bad"}', values: 100+30x20}
      - {series: 'iono_chain_cursor{instance="bad"}', values: 0+30x20}
      - {series: 'iono_chain_head{instance="good"}', values: 100+30x20}
      - {series: 'iono_chain_cursor{instance="good"}', values: 0 50 158+30x18}
      - {series: 'iono_rpc_failures_total{instance="bad", endpoint="a"}', values: 0+10x20}
      - {series: 'iono_rpc_failures_total{instance="good", endpoint="a"}', values: 0+1x20}
      - {series: 'iono_sender_balance_gwei{instance="bad"}', values: 9999999x20}
      - {series: 'iono_sender_balance_gwei{instance="good"}', values: 10000000x20}
      - {series: 'iono_provider_not_bidding{instance="bad", dimension="stake"}', values: 1x20}
      - {series: 'iono_provider_not_bidding{instance="good", dimension="owner"}', values: 1x20}
      - {series: 'iono_provider_not_bidding{instance="good", dimension="provider"}', values: 1 0x19}
      - {series: 'iono_provider_max_bid_share{instance="bad"}', values: 0.5x20}
      - {series: 'iono_provider_max_bid_share{instance="good"}', values: 1x17 0.9 0.9 0.9}
      - {series: 'iono_provider_late_bids_total{instance="bad", stage="decision"}', values: 1+1x20}
      - {series: 'iono_provider_late_bids_total{instance="good", stage="decision"}', values: 1x17 2 2 2}
      - {series: 'iono_host_scripts_total{instance="bad", result="slow"}', values: 1+1x20}
      - {series: 'iono_host_scripts_total{instance="good", result="decline"}', values: 1+1x20}
      - {series: 'iono_matchmaker_failed_total{instance="bad"}', values: 1+1x20}
      - {series: 'iono_matchmaker_failed_total{instance="good"}', values: 1x17 2 2 2}
      - {series: 'iono_slark_keeper_failures_total{instance="bad"}', values: 1+1x20}
      - {series: 'iono_slark_keeper_failures_total{instance="good"}', values: 1x17 2 2 2}
      - {series: 'iono_storage_free_bytes{instance="bad"}', values: 999999999x20}
      - {series: 'iono_storage_free_bytes{instance="good"}', values: 1000000000x20}
      - {series: 'iono_indexer_degraded_vaults{instance="bad"}', values: 1x20}
      - {series: 'iono_indexer_degraded_vaults{instance="good"}', values: 0x17 1 1 1}
      - {series: 'iono_slark_era_differs{instance="bad"}', values: 1x20}
      - {series: 'iono_slark_era_differs{instance="good"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="IonosphereBehindChain", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereRpcFails", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereGasLow", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereNotBidding", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereBidsThrottled", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereLateBids", instance="bad"}', value: 1}
          - {labels: '{alertname="IonospherePricingScriptFails", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereMatchmakerFails", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereKeeperFails", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereHolderFull", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereVaultDegraded", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereEraDiffers", instance="bad"}', value: 1}

  - name: single events count for an hour, also the first one of a counter
    interval: 5m
    input_series:
      - {series: 'iono_sender_stray_transactions_total{instance="bad"}', values: &events _ 1x16 2x16}
      - {series: 'iono_storage_damaged_pieces_total{instance="bad"}', values: *events}
      - {series: 'iono_indexer_failed_audits_total{instance="bad"}', values: *events}
      - {series: 'iono_slark_slots_lost_total{instance="bad"}', values: *events}
      - {series: 'iono_host_challenges_total{instance="bad", result="no_room"}', values: *events}
      - {series: 'iono_host_challenges_total{instance="good", result="solved"}', values: *events}
      - {series: 'iono_host_challenges_total{instance="good", result="lease_first"}', values: *events}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples: &alerts
          - {labels: '{alertname="IonosphereKeyUsedElsewhere", instance="bad"}', value: 1}
          - {labels: '{alertname="IonospherePiecesDamaged", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereAuditsFail", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereSlotWithoutReport", instance="bad"}', value: 1}
          - {labels: '{alertname="IonosphereChallengeFailed", instance="bad"}', value: 1}
      - {expr: *firing, eval_time: 80m, exp_samples: []}
      - {expr: *firing, eval_time: 100m, exp_samples: *alerts}
      - {expr: *firing, eval_time: 160m, exp_samples: []}
