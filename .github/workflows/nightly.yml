name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        # Stages that share a build share a job. The stage `workflow` checks that none is missing.
        include:
          - name: gate
            stages: lint build test packages vectors examples docs suites
          - name: simulations
            stages: release seeds commands model
          - name: slow tests
            stages: slow compatibility workflow
          - name: optimized programs
            stages: congestion loopback peers shell leaders browser bench explore
          - name: mutations and sanitizers
            stages: engine mutations fuzz sanitizers
          - name: traits
            stages: encryption traits bridges etcd grpc versions dependents services sql debian doctor
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      image: swift:6.3-bookworm
      # Tests make network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The stages `compatibility`, `traits` and `versions` need earlier commits.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Stages use it to install programs that Debian lacks.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${{ matrix.stages }}

  # kind needs the runner's Docker, so this job uses the runner's own Swift. Later runners have none.
  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      stages: kubernetes
      KUBECTL: kubectl --context kind-kind
      LOAD_IMAGE: kind load image-archive
    steps:
      - uses: actions/checkout@v4
      - run: sudo apt-get update && sudo apt-get install -y busybox-static
      - run: kind create cluster --wait 5m
      - run: .ci/run ${{ env.stages }}
