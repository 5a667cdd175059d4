# The checks that every change must pass. nightly.yml has the long ones.
name: ci
on:
  push:
  pull_request:
permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    # The job takes up to 20 minutes with a warm build cache. The limit allows for an empty one.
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
      - uses: mamba-org/setup-micromamba@v2
      - run: make ci
        env:
          SIM_FLAGS: --junit sim-out/junit.xml --json sim-out/fuzz.json --summary sim-out/summary.md
      - if: always()
        run: if [ -f sim-out/summary.md ]; then cat sim-out/summary.md >>"$GITHUB_STEP_SUMMARY"; fi
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: sim-fuzz
          path: sim-out
          if-no-files-found: ignore
          overwrite: true
