# The checks that every change must pass, and the nightly jobs that fit a hosted runner.
# "make nightly" needs root and several hours, so it runs on a dedicated machine instead.
name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: "0 2 * * *"
permissions:
  contents: read

jobs:
  ci:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 1
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "17"
      - uses: mamba-org/setup-micromamba@v2
      - run: make ci
        env:
          SIM_FLAGS: --junit sim-out/junit.xml --json sim-out/fuzz.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: sim-fuzz
          path: sim-out
          if-no-files-found: ignore

  # Checks the short and nightly TLA+ models, and compares the prover's translation with TLC. The ci
  # job checks only the short models, and only if a change modifies them.
  specs:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "17"
      - run: make tla
      - run: make tla ARGS="--tier nightly"
      - run: go test -count=1 -tags solvers ./cmd/tools/prove

  # The etcd suite and the benchmarks are a separate module that is too large to compile for
  # every change.
  etcd:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go vet -C cmd/e2e/etcd -tags e2e ./...
      - run: make e2e SUITE=etcd SHORT=1
        env:
          ARAKOON_E2E_NO_SKIP: "1"

  # Runs the simulator in 8 shards. Each shard starts at a new random seed and runs only the seeds
  # that equal its index modulo 8, so two shards never run the same seed.
  soak:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 80
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go build -o bin/arakoon-sim ./cmd/arakoon-sim && mkdir -p sim-out
      - run: >
          bin/arakoon-sim fuzz --profile soak --for 1h --jobs 2 --shard ${{ matrix.shard }}/8
          --junit sim-out/junit.xml --json sim-out/fuzz.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: soak-${{ matrix.shard }}
          path: sim-out
          overwrite: true

  # Merges the reports of the soak shards into the job summary. It also runs if a shard has failed,
  # and it fails if the report of a shard is missing or incomplete, or if a shard has run too few
  # seeds to check the coverage targets.
  soak-report:
    if: ${{ !cancelled() && github.event_name == 'schedule' }}
    needs: soak
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: go build -o bin/arakoon-sim ./cmd/arakoon-sim && mkdir -p sim-out/shards
      - uses: actions/download-artifact@v4
        with:
          pattern: soak-*
          path: sim-out/shards
      - name: Merge the reports
        run: |
          status=0
          bin/arakoon-sim merge sim-out/shards --require-coverage --junit sim-out/junit.xml --json sim-out/merged.json \
            >sim-out/merged.txt 2>&1 || status=$?
          {
            echo '## Simulator soak test'
            echo '```text'
            cat sim-out/merged.txt
            echo '```'
            echo "To download the schedules, run \`gh run download $GITHUB_RUN_ID --pattern 'soak-*' --dir sim-out/shards\`."
          } | tee -a "$GITHUB_STEP_SUMMARY"
          exit "$status"
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: merged-soak
          path: |
            sim-out/junit.xml
            sim-out/merged.json
          if-no-files-found: ignore
          overwrite: true
