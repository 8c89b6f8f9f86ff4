name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  # The gate for each change; everything at night, or when started by hand.
  STAGES: ${{ contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name) && 'all' || '' }}

jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: swift:6.3-bookworm
      # Tests make network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The stage `compatibility` builds earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The stage `workflow` installs actionlint with it.
      - if: env.STAGES == 'all'
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run ${STAGES:+"$STAGES"}
