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
        name: Run with a new seed and the longest searches
        run: .ci/run --nightly --seed "$(shuf -i 1-1000000000 -n 1)"

  bench:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: node:24-bookworm
      options: --init
    steps:
      # This checks out the pull request merged into its base, so the base is the first parent.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2
          persist-credentials: false
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - name: Compare with the base
        shell: bash
        run: npm run --silent bench -- --against HEAD^1 | tee "$RUNNER_TEMP/bench.txt"
      - name: Show the result in the summary
        if: ${{ !cancelled() }}
        shell: bash
        run: |
          {
            echo '### Throughput and latency, compared with the base'
            echo '```'
            cat "$RUNNER_TEMP/bench.txt"
            echo '```'
          } >> "$GITHUB_STEP_SUMMARY"
