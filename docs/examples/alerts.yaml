# Alert rules for Prometheus. They expect a label `cluster` on every metric.
groups:
  - name: grapevine
    rules:
      - alert: GrapevineNodesMissing
        expr: >
          min by (cluster) (sum without (state) (grapevine_members{state=~"live|leaving"}))
          < count by (cluster) (grapevine_node_info)
        for: 2m
        annotations:
          summary: Some node doesn't see all running nodes as live. The cluster may be partitioned.
      - alert: GrapevineProblem
        expr: grapevine_problems > 0
        for: 2m
        annotations:
          summary: A node has a lasting problem. Run grapevine doctor.
      - alert: GrapevineMemberDown
        expr: max by (cluster) (grapevine_members{state="down"}) > 0
        annotations:
          summary: A member crashed or was cut off within the last minute.
      - alert: GrapevineSuspectedAgainAndAgain
        expr: increase(grapevine_refutations_total[15m]) > 3
        annotations:
          summary: Other members keep losing this node. Check its network and CPU time.
      - alert: GrapevinePacketsLost
        expr: increase(grapevine_suspicions_cleared_total[15m]) > 3
        annotations:
          summary: This node reaches some members only through others or over TCP.
      - alert: GrapevineBehind
        expr: grapevine_replica_stalled_seconds > 0
        annotations:
          summary: This node can't get a member's changes. The labels name the member and the reason.
      - alert: GrapevineStarved
        expr: increase(grapevine_pauses_total[15m]) > 3
        annotations:
          summary: The process keeps stopping for longer than a gossip interval.
      - alert: GrapevineStateRefused
        expr: increase(grapevine_limit_refusals_total[15m]) > 0
        annotations:
          summary: This node lacks state that exceeds one of its limits. Its log names the limit.
      - alert: GrapevineSocketFailed
        expr: >
          rate(grapevine_receive_failures_total{reason="error"}[5m]) > 0.5
          or rate(grapevine_accept_failures_total{reason="error"}[5m]) > 0.5
        for: 1m
        annotations:
          summary: A socket of this node can't be reopened. Its log says why.
