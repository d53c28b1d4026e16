name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  # Starts the nightly run by hand.
  workflow_dispatch:
    inputs:
      seed:
        description: The first seed of the random checks. Without one, it is drawn.

permissions:
  contents: read

jobs:
  # Lists the parts of .ci/run, so that each becomes a job.
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    container:
      image: node:26-bookworm
    outputs:
      jobs: ${{ steps.plan.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: npm ci
      - id: plan
        shell: bash
        env:
          SEED: ${{ inputs.seed }}
        run: |
          nightly=()
          if [ "$GITHUB_EVENT_NAME" = schedule ] || [ "$GITHUB_EVENT_NAME" = workflow_dispatch ]; then
            nightly=(--nightly ${SEED:+--seed "$SEED"})
          fi
          jobs=$(npm run --silent check -- --workflow-jobs "${nightly[@]}")
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.part }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ contains(matrix.options, '--nightly') && 180 || 45 }}
    container:
      image: node:26-bookworm
      # Tests kill processes, and something has to reap their orphans. strace attaches to running
      # processes. A kubelet needs privileges, and its images cannot be unpacked on the container's
      # overlay file system. The nemesis full-disk needs privileges to mount a small disk.
      options: --init --cap-add SYS_PTRACE ${{ (matrix.part == 'kubernetes' || matrix.part == 'fault-injection') && '--privileged --volume /tmp' || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The check `ensembles` builds an earlier commit, and runs it beside this one.
          fetch-depth: ${{ matrix.part == 'ensembles' && '0' || '1' }}
          persist-credentials: false
      # In a container, the checkout belongs to another user. The commit chooses the shard.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run --only ${{ matrix.part }} ${{ matrix.options }}

  # The README's commands on a real Mac. The job `readme-on-macos` above only emulates one.
  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: npm run check -- --shard 1/1 readme-on-macos

  bench:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: node:26-bookworm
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
