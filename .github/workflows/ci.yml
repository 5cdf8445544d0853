name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "0 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: "1.95.0"

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run

  # The README's two commands, on the other systems.
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install ${{ env.RUSTUP_TOOLCHAIN }} --profile minimal
      - uses: Swatinem/rust-cache@v2
      - run: cargo run --locked --bin check-raft
      - run: cargo test --locked --no-fail-fast

  playground:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: .ci/slow playground
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  # Publishes the lessons and the playground. The repository's Pages must use GitHub Actions as their source.
  site:
    if: github.event_name == 'push' && github.ref_type == 'branch'
    needs: [run, playground]
    runs-on: ubuntu-24.04
    # Pages refuses a deployment while another is in progress.
    concurrency: pages
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5

  # The archive and the wheel of a tagged version.
  package:
    if: github.event_name == 'push' && github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    # The program needs the glibc with which it is built, and Debian 12 has an older one than the runner.
    container: rust:1.95.0-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: mamba-org/setup-micromamba@v3
      - run: |
          git config --global --add safe.directory "$PWD"
          apt-get update
          apt-get install -y --no-install-recommends python3-venv
      - run: packaging/build
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: target/dist

  # A job of its own, so that no build script has a token that can write.
  release:
    needs: [run, readme, playground, package, slow]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes "See CHANGELOG.md."
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}

  # The nightly tier runs on the schedule. A tag or a manual start runs both tiers.
  slow:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    container:
      # The example servers come from Debian 12.
      image: rust:1.95.0-bookworm
      # Nodes install their own seccomp filter, and turn off address randomisation.
      options: --init --security-opt seccomp=unconfined
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        tier: ${{ fromJSON(github.event_name == 'schedule' && '["nightly"]' || '["nightly", "release"]') }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v3
      - run: |
          git config --global --add safe.directory "$PWD"
          apt-get update
          apt-get install -y --no-install-recommends default-jdk-headless iproute2 nodejs procps python3-venv
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.tier }}
      - run: .ci/slow ${{ matrix.tier }}
