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
      - uses: actions/checkout@v7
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
      # overlay file system. The same holds for podman. A full disk needs privileges to be mounted.
      options: --init --cap-add SYS_PTRACE ${{ contains(fromJSON('["deployments", "ensembles", "fault-injection", "kubernetes"]'), matrix.part) && '--privileged --volume /tmp --volume /var/lib/containers' || '' }}
    steps:
      - uses: actions/checkout@v7
        with:
          # The check `ensembles` builds an earlier commit, and runs it beside this one.
          fetch-depth: ${{ matrix.part == 'ensembles' && '0' || '1' }}
          persist-credentials: false
      # In a container, the checkout belongs to another user. The commit chooses the shard.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run --only ${{ matrix.part }} ${{ matrix.options }}
        env:
          # These jobs have all that their tests need, so a skipped test is a failure.
          ALLOW_SKIPS: "no"
      - name: Keep the runs, with their recordings and reports
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: runs-${{ matrix.part }}-${{ github.run_attempt }}
          path: |
            runs
            !runs/bench/revisions
          if-no-files-found: ignore

  # The README's commands on a real Mac. The job `readme-on-macos` above only emulates one.
  macos:
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm run check -- --shard 1/1 readme-on-macos
