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
  # Lists the parts of .ci/run, so that each becomes a job.
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    container:
      image: node:24-bookworm
    outputs:
      parts: ${{ steps.plan.outputs.parts }}
      options: ${{ steps.plan.outputs.options }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm ci
      - id: plan
        shell: bash
        run: |
          checks=$(npm run --silent check -- --list --stage deep)
          if [ "$GITHUB_EVENT_NAME" != schedule ]; then
            checks=$(grep -v 'only with --nightly' <<< "$checks")
          fi
          names=$(awk '{ printf ", \"%s\"", $1 }' <<< "$checks")
          echo "parts=[\"test\"$names]" >> "$GITHUB_OUTPUT"

          # At night: all mutants and seeds, a new first seed, and the longest searches.
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then
            echo "options=--nightly --seed $(shuf -i 1-1000000000 -n 1)" >> "$GITHUB_OUTPUT"
          fi

  check:
    name: ${{ matrix.part }} (Node ${{ matrix.node }})
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
        # The oldest supported version, and the LTS lines.
        node: ["20.19", "22", "24", "26"]
    runs-on: ubuntu-latest
    # At night, slowdowns makes 15 comparisons of up to five minutes each.
    timeout-minutes: ${{ matrix.part == 'slowdowns' && 90 || 45 }}
    # Some of the night's cases are known to miss their goal (docs/evidence/benchmarks.md). They
    # must not hide a failure of another check.
    continue-on-error: ${{ github.event_name == 'schedule' && matrix.part == 'crowds' }}
    container:
      image: node:${{ matrix.node }}-bookworm
      # Tests kill processes, and something has to reap their orphans. A kubelet needs
      # privileges, and its images cannot be unpacked on the container's overlay file system.
      options: --init ${{ matrix.part == 'kubernetes' && '--privileged --volume /tmp' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The check `ensembles` builds an earlier commit, and runs it beside this one.
          fetch-depth: ${{ matrix.part == 'ensembles' && '0' || '1' }}
          persist-credentials: false
      # In a container, the checkout belongs to another user. The commit chooses the share.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run --only ${{ matrix.part }} ${{ needs.plan.outputs.options }}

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
