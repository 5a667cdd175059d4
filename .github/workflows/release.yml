# Builds and publishes the release of a tag. See "Make a release" in docs/internals/contributing.md.
# The job that builds has no permission to write, and each job that uploads can write to one destination.
name: release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions: {}
concurrency: release

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    permissions:
      contents: read
    outputs:
      registry: ${{ steps.destination.outputs.registry }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: .ci/publish check "$GITHUB_REF_NAME"
      # The version in go.mod lacks the security fixes of later patch releases. There is no cache, so that no
      # other workflow can affect the binaries.
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update && sudo apt-get install -y qemu-user-static
      # The name of an image must be in lower case.
      - id: destination
        run: echo "registry=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
      - run: make release && .ci/publish verify "$GITHUB_REF_NAME"
        env:
          REGISTRY: ${{ steps.destination.outputs.registry }}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: bin/release
          if-no-files-found: error
          overwrite: true

  # Docker and Helm are part of the runner's image.
  registry:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: bin/release
      - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: .ci/publish registry "$GITHUB_REF_NAME"
        env:
          REGISTRY: ${{ needs.build.outputs.registry }}

  # The release is announced only once the images and the chart that its notes name exist.
  github:
    needs: [build, registry]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: bin/release
      - run: .ci/publish github "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          REGISTRY: ${{ needs.build.outputs.registry }}

  site:
    needs: [build, github]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: bin/release
      - run: .ci/publish site "$GITHUB_REF_NAME"
        env:
          REGISTRY: ${{ needs.build.outputs.registry }}
      # The name includes the attempt, because the deployment fails if a repeated job has left two artifacts.
      - uses: actions/upload-pages-artifact@v3
        with:
          name: pages-${{ github.run_attempt }}
          path: bin/pages
      - id: deploy
        uses: actions/deploy-pages@v4
        with:
          artifact_name: pages-${{ github.run_attempt }}
