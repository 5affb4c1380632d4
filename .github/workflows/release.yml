# Builds, starts and publishes a release for each version tag. The logic is in `.ci/release`.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml
    with: {slow: true}

  archive:
    strategy:
      matrix:
        include:
          # The container has the glibc of the image, which is the oldest one that the binary supports.
          - {runner: ubuntu-24.04, container: "rust:1.95-bookworm"}
          - {runner: ubuntu-24.04-arm, container: "rust:1.95-bookworm"}
          - {runner: macos-15, container: ""}
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 90
    env: {CARGO_TARGET_DIR: target}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - if: runner.os == 'Linux'
        run: git config --system safe.directory "$PWD"
      - if: runner.os == 'macOS'
        run: brew install nasm && rustup default 1.95
      - run: .ci/release archive
      - uses: actions/upload-artifact@v6
        with: {name: "archive-${{ matrix.runner }}", path: target/artifacts, if-no-files-found: error}

  # BOLT rewrites the binary for x86-64, and no two builds give the same result. So the tests run against the file that is published.
  test-dist:
    needs: archive
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The same environment as in checks.yml.
    container:
      image: mambaorg/micromamba:2-debian12-slim
      options: --user root --init --shm-size 1g
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends build-essential ca-certificates curl git procps python3-venv
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: git config --system safe.directory "$PWD"
      - uses: dtolnay/rust-toolchain@1.95.0
      - uses: actions/setup-node@v5
        with: {node-version: 20}
      - uses: actions/download-artifact@v7
        with: {name: archive-ubuntu-24.04, path: target/artifacts}
      - run: .ci/release test-dist
        env: {CARGO_TARGET_DIR: target}

  image:
    needs: archive
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env: {CARGO_TARGET_DIR: target}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {name: "archive-${{ matrix.runner }}", path: target/artifacts}
      - run: .ci/release image
      - uses: actions/upload-artifact@v6
        with: {name: "image-${{ matrix.runner }}", path: target/artifacts/*.image.tgz, if-no-files-found: error}

  packages:
    needs: archive
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    env: {CARGO_TARGET_DIR: target}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {name: "archive-${{ matrix.runner }}", path: target/artifacts}
      - run: .ci/release packages
      - uses: actions/upload-artifact@v6
        with:
          name: packages-${{ matrix.runner }}
          path: |
            target/artifacts/*.whl
            target/artifacts/stanchion-[a-z]*.tgz
          if-no-files-found: error
      # Every platform packs the same launcher for npm, and the release needs it once.
      - if: matrix.runner == 'ubuntu-24.04'
        uses: actions/upload-artifact@v6
        with: {name: launcher, path: "target/artifacts/stanchion-[0-9]*.tgz", if-no-files-found: error}

  clients:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    env: {CARGO_TARGET_DIR: target}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: .ci/release clients
      - uses: actions/upload-artifact@v6
        with: {name: clients, path: target/artifacts, if-no-files-found: error}

  # The only job that can write. It compiles and starts nothing.
  publish:
    needs: [checks, archive, test-dist, image, packages, clients]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    env: {CARGO_TARGET_DIR: target}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {path: target/artifacts, merge-multiple: true}
      - run: .ci/release publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
