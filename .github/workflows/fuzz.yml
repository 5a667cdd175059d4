# Simulates fresh seeds every night, and compares the failures with those of earlier nights.
# See docs/guides/fuzz-in-ci.md.
name: fuzz
on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
# Two runs at once would each save a history without the other's results.
concurrency: fuzz

jobs:
  # Each shard replays the saved failures, and then runs the fresh seeds that equal its index modulo 8.
  shard:
    runs-on: ubuntu-latest
    timeout-minutes: 150 # includes a run that hangs, and the shrinking of the failures
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/cache/restore@v4
        with:
          path: sim-out/history
          key: fuzz-history-${{ github.run_id }}
          restore-keys: fuzz-history-
      - run: .ci/build arakoon-sim && mkdir -p sim-out/history sim-out/shard
      - run: >
          bin/arakoon-sim fuzz --profile soak --for 1h --jobs "$(nproc)" --keep-going --shard ${{ matrix.shard }}/8
          --history sim-out/history --out sim-out/shard --json sim-out/shard/fuzz.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: shard-${{ matrix.shard }}
          path: sim-out/shard
          overwrite: true

  # Fails unless fresh seeds find an injected bug.
  canary:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: .ci/build arakoon-sim-mutants && mkdir -p sim-out/shard
      - run: >
          bin/arakoon-sim-mutants fuzz --profile soak --for 20m --jobs "$(nproc)"
          --canary --inject read-unconfirmed --json sim-out/shard/canary.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: shard-canary
          path: sim-out/shard
          overwrite: true

  # Judges the night, writes its summary, and is the only job that saves the history.
  report:
    if: ${{ !cancelled() }}
    needs: [shard, canary]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/cache/restore@v4
        with:
          path: sim-out/history
          key: fuzz-history-${{ github.run_id }}
          restore-keys: fuzz-history-
      - run: .ci/build arakoon-sim && mkdir -p sim-out/history sim-out/shards
      - uses: actions/download-artifact@v4
        with:
          pattern: shard-*
          path: sim-out/shards
      - name: Merge the reports
        id: merge
        run: >
          bin/arakoon-sim merge sim-out/shards --require-coverage --require-canary --history sim-out/history --save
          --summary sim-out/summary.md --json sim-out/merged.json --junit sim-out/junit.xml
          --link "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID#artifacts"
      - name: Show the summary
        if: ${{ !cancelled() && steps.merge.outcome != 'skipped' }}
        run: |
          {
            cat sim-out/summary.md
            echo
            echo "To get the files, run \`gh run download $GITHUB_RUN_ID --name fuzz-report --dir sim-out\`."
          } >>"$GITHUB_STEP_SUMMARY"
      - if: ${{ !cancelled() && steps.merge.outcome != 'skipped' }}
        uses: actions/cache/save@v4
        with:
          path: sim-out/history
          key: fuzz-history-${{ github.run_id }}-${{ github.run_attempt }}
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-report
          path: sim-out
          overwrite: true
