name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:
    inputs:
      all:
        description: Run every step, not only those of a change
        type: boolean
        required: true

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.all && 150 || 90 }}
    # The tests fetch MySQL and other programs from Debian. The runner's own MySQL would choose other statement plans.
    container:
      image: rust:1.95.0-bookworm
      # Tests kill processes, and wait until they are gone. Without --init, they would stay as zombies.
      options: --init --shm-size 1g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      # GitHub promises only 14 GB. Remove this step on a runner of your own.
      - name: Free disk space
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install the system's tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends chromium debian-archive-keyring procps python3-venv zstd
          rustup component add clippy rustfmt
          # The checkout belongs to the runner's user, and the steps run as root.
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      # It fetches Gitea and actionlint.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
          save-if: ${{ github.event_name == 'push' }}
      # With these variables, `muster` would act like a deploy job of this repository.
      - name: Run the checks
        run: env -u GITHUB_SERVER_URL -u GITHUB_REPOSITORY -u GITHUB_REF -u GITHUB_SHA .ci/run ${{ inputs.all && 'all' || '' }}
