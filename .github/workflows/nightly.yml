# The long tests that fit a hosted runner, apart from the seeds of fuzz.yml. "make nightly" runs all long tests,
# which takes several hours on a dedicated machine.
name: nightly
on:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  # Checks the short and nightly TLA+ models, repeats the proof with its second translation, and compares
  # the first translation with TLC. The ci workflow checks only the short models, and only if a change modifies them.
  specs:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
      - run: make tla
      - run: make tla ARGS="--tier nightly"
      - run: make prove ARGS=--sany
      - run: go test -count=1 -timeout 0 -tags solvers ./cmd/tools/prove

  # The etcd suite is a separate module that is too large to compile for every change. It builds the previous
  # release from the git history, and needs root to slow down the disks.
  etcd:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update && sudo apt-get install -y strace jq
      - run: >
          sudo --preserve-env env HOME="$HOME" PATH="$PATH" ARAKOON_E2E_NO_SKIP=1
          make e2e SUITE=etcd SHORT=1

  # etcd's own black-box tests, with our binary in etcd's place. They need root for their namespaces.
  etcd-suites:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: >
          sudo --preserve-env env HOME="$HOME" PATH="$PATH" ARAKOON_E2E_NO_SKIP=1
          make e2e SUITE=etcd RUN=EtcdSuitesPass

  go-fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make fuzz FUZZTIME=3m
      # Go writes a failing input into the testdata directory of its package.
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: go-fuzz-inputs
          path: "**/testdata/fuzz"
          overwrite: true

  # Simulates unmodified nodes with their ports and real clients.
  whole-server:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: >
          go test -count=1 -timeout 0 -run 'TestServer$' ./sim/simtest/internal/wholeserver
          -simtest.from=random -simtest.for=15m
      # With this command, a seed that fails replays exactly.
      - run: >
          go run ./cmd/tools/exacttest -count=1 -timeout 0 -run 'TestServer$' ./sim/simtest/internal/wholeserver
          -simtest.from=random -simtest.for=15m
      - name: Test other libraries under the simulator
        run: go run github.com/openvstorage/arakoon-go/cmd/tools/exacttest -count=1 -timeout 0
        working-directory: sim/simtest/etcdsim/libraries

  # Verifies that both simulators still find every injected bug.
  mutants:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make mutants
      - run: .ci/server-mutants

  # Fails if this module, or the etcdctl of the image arakoon-etcd, calls code with a known vulnerability.
  # It uses the same version of Go as release.yml, because the standard library is checked too.
  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: govulncheck ./...
      - if: ${{ !cancelled() }}
        run: govulncheck -C cmd/e2e/etcd go.etcd.io/etcd/etcdctl/v3
