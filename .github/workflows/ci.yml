name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        # The oldest supported version, and the LTS lines.
        node: ["20.19", "22", "24", "26"]
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: node:${{ matrix.node }}-bookworm
      # Tests kill processes, and something has to reap their orphans.
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - if: github.event_name != 'schedule'
        run: .ci/run
      - if: github.event_name == 'schedule'
        name: Run with a new seed
        run: .ci/run --seed "$(shuf -i 1-1000000000 -n 1)"
