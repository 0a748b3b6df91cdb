name: Release

on:
  push:
    tags: ["v[0-9]*"]
  # On a branch, this only runs the checks and builds the archive.
  workflow_dispatch:

permissions: {}

jobs:
  checks:
    uses: ./.github/workflows/ci.yml
    permissions:
      contents: read
    with:
      all: true

  # This job runs the build scripts of other projects, so it cannot write. It uses no cache, so no other run can change its result.
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    permissions:
      contents: read
    # Functions that are built on a system newer than Debian 12 need a newer glibc than Lambda has.
    container:
      image: rust:1.95.0-bookworm
      # The test of the static binary uses `unshare` and `mount`.
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -xF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml || { echo "Cargo.toml has another version than $GITHUB_REF_NAME"; exit 1; }
      - name: Install the system's tools
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends debian-archive-keyring python3
          # The checkout belongs to the runner's user, and the steps run as root.
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: make package
        env:
          CARGO_INCREMENTAL: "0"
      - uses: actions/upload-artifact@v6
        with:
          name: package
          path: |
            target/package/*.tar.gz
            target/package/muster-Linux-*
            target/package/SHA256SUMS
          if-no-files-found: error

  attach:
    if: github.ref_type == 'tag'
    needs: [checks, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: package
      - name: Attach the files to the tag's release, or to a new draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
            gh release upload "$GITHUB_REF_NAME" --clobber ./*.tar.gz ./muster-Linux-* SHA256SUMS
          else
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' ./*.tar.gz ./muster-Linux-* SHA256SUMS
          fi
