version: 1
builder:
  configs:
    - platform: linux
      documentation_targets:
        - Grapevine
        - GrapevineCore
        - GrapevineSharding
        - GrapevineTesting
        - GrapevineEncryption
        - GrapevineSwiftLog
        - GrapevineSwiftMetrics
        - GrapevineTracing
        - GrapevineServiceLifecycle
        - GrapevineEtcd
