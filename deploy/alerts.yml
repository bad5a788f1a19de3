# Alert rules for Prometheus, for a scrape job named "tabring". See docs/monitoring.md.
# TabringBackupIsOld also fires until the first backup succeeds. With several servers, repeat its `absent` for each
# `instance`.
groups:
  - name: tabring
    rules:
      - alert: TabringUnhealthy
        expr: up{job="tabring"} == 0 or absent(up{job="tabring"}) or tabring_health{state="ok"} == 0
        for: 5m
      - alert: TabringDegraded
        expr: tabring_degraded == 1
        for: 15m
      - alert: TabringNoServerMayFail
        # With fewer than three servers, that is the normal state.
        expr: >-
          tabring_servers_may_fail{data="all"} < 1
          and on (instance) sum by (instance) (tabring_members{kind="server"}) >= 3
        for: 5m
      - alert: TabringTablesUnavailable
        expr: tabring_tables_available == 0
        for: 5m
      - alert: TabringReactionIsStuck
        # The label `reaction` names it. A restart resets the metric for a minute or two, which must not end the alert.
        expr: max_over_time(tabring_reactions_stuck[3m]) == 1
        for: 10m
      - alert: TabringAlmostFull
        expr: tabring_data_bytes / tabring_data_limit_bytes > 0.8
        for: 30m
      - alert: TabringClockJumped
        expr: tabring_clock_jump_seconds != 0
      - alert: TabringBackupIsOld
        # The metric is absent until a backup has succeeded, and in the future after one with a wrong clock.
        expr: >-
          abs(time() - tabring_backup_last_success_timestamp_seconds) > 26 * 3600
          or absent(tabring_backup_last_success_timestamp_seconds)
        for: 5m
