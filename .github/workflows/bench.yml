name: Bench

on:
  pull_request:
  schedule:
    - cron: "47 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

# Two runs on main must not add to the history at the same time.
concurrency: bench-${{ github.ref }}

jobs:
  measure:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    container:
      image: node:26-bookworm
      options: --init
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm ci
      - name: Read the history
        run: |
          mkdir -p runs/bench/history
          if git rev-parse --quiet --verify origin/bench-history; then
            git archive origin/bench-history | tar -x -C runs/bench/history
          fi
      # A pull request is checked out merged into its base, so the base is the first parent.
      - name: Measure
        env:
          BASE: ${{ github.event_name == 'pull_request' && 'HEAD^1' || '' }}
        run: npm run --silent bench -- --out runs/bench/bench.json ${BASE:+--against "$BASE"} | tee runs/bench/bench.txt
      - name: Show the result in the summary
        if: ${{ !cancelled() }}
        run: printf '~~~\n%s\n~~~\n' "$(cat runs/bench/bench.txt)" >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: bench
          overwrite: true
          path: |
            runs/bench/bench.*
            runs/bench/history

  # Only this job may push, and it runs no code of the repository or of its packages. A run that
  # has found a slowdown is recorded too.
  record:
    needs: measure
    if: ${{ !cancelled() && github.event_name != 'pull_request' && github.ref == 'refs/heads/main' }}
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/download-artifact@v8
        with:
          name: bench
          path: ${{ runner.temp }}/bench
      - name: Add the run to the branch bench-history
        run: |
          git switch bench-history || git switch --orphan bench-history
          cp "$RUNNER_TEMP"/bench/history/*.json .
          git add -- ./*.json
          git -c user.name="github-actions[bot]" \
            -c user.email="41898282+github-actions[bot]@users.noreply.github.com" \
            commit --message "bench: measure $GITHUB_SHA"
          git push origin bench-history
