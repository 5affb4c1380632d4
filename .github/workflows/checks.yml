# Runs `.ci/run` for each change. A release calls this workflow with `slow`.
name: checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      slow:
        description: Whether to run the checks of a release too
        type: boolean

permissions:
  contents: read

# A new commit of a pull request replaces the run of the one before.
concurrency:
  group: checks-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # The scripts install their tools as root on Debian 12, some of them with micromamba. Tests need an init that reaps processes.
    container:
      image: mambaorg/micromamba:2-debian12-slim
      options: --user root --init --shm-size 1g
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends build-essential ca-certificates curl git procps python3-venv
      - uses: actions/checkout@v5
        # The upgrade test builds the previous release's commit.
        with: {fetch-depth: 0, persist-credentials: false}
      - run: git config --system safe.directory "$PWD"
      - uses: dtolnay/rust-toolchain@1.95.0
        with: {components: "clippy, rustfmt"}
      - uses: actions/setup-node@v5
        with: {node-version: 20}
      - run: .ci/run
      - name: Test the optional features if their code has changed
        if: ${{ !inputs.slow }}
        env: {BASE: "${{ github.event.pull_request.base.sha || github.event.before }}"}
        run: |
          changed=$(cargo xtask affected "$BASE" --optional) || changed=unknown
          [ -z "$changed" ] || .ci/release features
      - if: inputs.slow
        run: cargo xtask advisories && .ci/release
