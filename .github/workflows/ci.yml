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
      - run: make ci
        env:
          HUNT_FLAGS: --junit sim-out/junit.xml --json sim-out/hunt.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: hunt
          path: sim-out
          if-no-files-found: ignore

  # All short models of the specs: for a change they are checked only if it touches them.
  specs:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 18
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
      - run: go vet -C cmd/arakoon/e2e/etcd -tags e2e ./...
      - run: make e2e SUITE=etcd SHORT=1
        env:
          ARAKOON_E2E_NO_SKIP: "1"

  # A fleet: each of its jobs runs the seeds that are its index modulo 8, from a
  # fresh start of its own, so no two of them ever run the same seed.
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
          bin/arakoon-sim hunt --profile soak --for 1h --jobs 2 --shard ${{ matrix.shard }}/8
          --junit sim-out/junit.xml --json sim-out/hunt.json
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: soak-${{ matrix.shard }}
          path: sim-out
