# Alert rules of Prometheus for the daemons: docs/operating/monitoring.md.
# A counter does not exist before its first event, which `increase` therefore misses. `unless … offset` finds it.
groups:
  - name: ionosphere-daemons
    rules:
      - alert: IonosphereDaemonDown
        expr: up{job=~"ionosphere-.+"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The daemon does not answer. Read its log.
      - alert: IonosphereNoNewBlocks
        expr: up{job=~"ionosphere-(provider|matchmaker|slark|fizz)"} == 1 unless changes(iono_chain_cursor[3m]) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The daemon reads no new blocks. Its /readyz has the reason.
      - alert: IonosphereBehindChain
        expr: iono_chain_head - iono_chain_cursor > 50
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The daemon is {{ $value }} blocks behind. Give it a faster RPC endpoint.
      - alert: IonosphereRpcFails
        expr: rate(iono_rpc_failures_total[5m]) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Requests to {{ $labels.endpoint }} keep failing. Check its quota, or add another endpoint.
      - alert: IonosphereGasLow
        # The default of `chain.sender.low_balance_gwei`.
        expr: iono_sender_balance_gwei < 10000000
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The hot key has little left for gas. Send it native tokens.
      - alert: IonosphereKeyUsedElsewhere
        expr: |
          increase(iono_sender_stray_transactions_total[1h]) > 0
            or (iono_sender_stray_transactions_total unless iono_sender_stray_transactions_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: Another program has sent with the hot key. If it was none of yours, replace the key.

  - name: ionosphere-providers
    rules:
      - alert: IonosphereNotBidding
        expr: iono_provider_not_bidding{dimension!="owner"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The provider bids on nothing ({{ $labels.dimension }}). `provider status` has the reason.
      - alert: IonosphereBidsThrottled
        expr: iono_provider_max_bid_share < 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The provider has lost more bids than bidding.max_lost_bids, and bids less often. `provider status` has the figures.
      - alert: IonosphereLateBids
        expr: sum without (stage) (increase(iono_provider_late_bids_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: Bids come after the bidding has closed. Use a faster RPC endpoint, or set chain.ws.
      - alert: IonospherePricingScriptFails
        expr: rate(iono_host_scripts_total{result!~"price|decline"}[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The pricing script fails repeatedly ({{ $labels.result }}). Read the daemon's log.
      - alert: IonosphereChallengeFailed
        expr: |
          increase(iono_host_challenges_total{result!~"solved|lease_first"}[1h]) > 0
            or (iono_host_challenges_total{result!~"solved|lease_first"} unless iono_host_challenges_total offset 1h)
        labels: {severity: critical}
        annotations:
          summary: A challenge has failed ({{ $labels.result }}). More failures can cost stake. Read the daemon's log.

  - name: ionosphere-operators
    rules:
      - alert: IonosphereMatchmakerFails
        expr: rate(iono_matchmaker_failed_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The matchmaker's transactions keep failing. Read its log.
      - alert: IonosphereSlotWithoutReport
        expr: |
          increase(iono_slark_slots_lost_total[1h]) > 0
            or (iono_slark_slots_lost_total unless iono_slark_slots_lost_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: A slot got no report. Check that this node and the other operators reach each other.
      - alert: IonosphereKeeperFails
        expr: increase(iono_slark_keeper_failures_total[1h]) > 2
        labels: {severity: warning}
        annotations:
          summary: The Slark node fails repeatedly as a keeper. Read its log, since rewards depend on closed eras.
      - alert: IonosphereEraDiffers
        expr: iono_slark_era_differs == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: A quorum signed other records than this node derived. Compare versions and address books.

  - name: ionosphere-storage
    rules:
      - alert: IonosphereHolderFull
        expr: iono_storage_free_bytes < 1e9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The holder has less than a gigabyte for new pieces. Grow its file system.
      - alert: IonospherePiecesDamaged
        expr: |
          increase(iono_storage_damaged_pieces_total[1h]) > 0
            or (iono_storage_damaged_pieces_total unless iono_storage_damaged_pieces_total offset 1h)
        labels: {severity: critical}
        annotations:
          summary: The holder has found damaged pieces. Check its disk, since failed audits cost rent.
      - alert: IonosphereVaultDegraded
        expr: iono_indexer_degraded_vaults > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: A vault has too few copies, and cannot be repaired. The indexer's log says why.
      - alert: IonosphereAuditsFail
        expr: |
          increase(iono_indexer_failed_audits_total[1h]) > 0
            or (iono_indexer_failed_audits_total unless iono_indexer_failed_audits_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: A holder has failed an audit. `indexer status` shows whether its slices are repaired.
