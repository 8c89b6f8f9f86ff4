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
          - name: gate and slow tests
            stages: lint build test packages vectors snippets docs suites examples slow workflow
          - name: optimized programs
            stages: release seeds commands shell leaders browser prometheus doctor debian bench
          - name: mutations and sanitizers
            stages: engine mutations model encryption sanitizers
          - name: other packages
            stages: compatibility traits bridges etcd grpc services sql versions dependents
          - name: explore
            stages: explore
          - name: fuzz and speed
            stages: fuzz speed
          - name: chaos
            stages: chaos
          - name: scenes
            stages: scenes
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
