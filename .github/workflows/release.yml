# Builds all packages, tries each on a runner of its own system, and attaches them to the draft of a release.
name: Release

on:
  push:
    tags: ["v*"]
  # A run by hand builds and tries everything, and makes no release.
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build-linux:
    strategy:
      fail-fast: false
      matrix:
        # The programs need at least the glibc of the system that has built them. Debian 12 has a newer one than these.
        include:
          - { runner: ubuntu-22.04, architecture: amd64 }
          - { runner: ubuntu-22.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      # `make package` would also install Debian's Docker, which conflicts with the runner's.
      - run: tools/package
      - uses: actions/upload-artifact@v5
        with:
          name: linux-${{ matrix.architecture }}
          path: target/packages
          if-no-files-found: error

  build-with-zig:
    strategy:
      fail-fast: false
      matrix:
        system: [macos-arm64, linux-arm64]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/tools
      - run: tools/package-iono ${{ matrix.system }}
      - uses: actions/upload-artifact@v5
        with:
          name: iono-${{ matrix.system }}
          path: target/packages
          if-no-files-found: error

  try-linux:
    needs: [build-linux, build-with-zig]
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install Foundry
        run: npm ci --no-audit --no-fund
      - uses: actions/download-artifact@v6
        with:
          pattern: "*linux-${{ matrix.architecture }}"
          path: ${{ runner.temp }}/packages
          merge-multiple: true
      - name: The tarball runs a devnet, launches a market, and leads to a URL in three commands
        run: |
          mkdir "$RUNNER_TEMP/tarball"
          tar -xzf "$RUNNER_TEMP"/packages/ionosphere-*.tar.gz -C "$RUNNER_TEMP/tarball" --strip-components=2
          sudo tools/test-installed "$RUNNER_TEMP/tarball/bin" devnet launch join
      - name: Each wheel rents
        run: |
          for wheel in "$RUNNER_TEMP"/packages/*.whl; do
            sudo tools/test-wheel "$wheel" "$RUNNER_TEMP/tarball/bin"
          done
      - name: The tarball with only iono launches a market
        if: matrix.architecture == 'arm64'
        run: |
          mkdir "$RUNNER_TEMP/iono"
          tar -xzf "$RUNNER_TEMP"/packages/iono-*.tar.gz -C "$RUNNER_TEMP/iono"
          sudo tools/test-installed "$RUNNER_TEMP/iono" launch
      - name: The packages for npm install
        run: npm install --no-audit --no-fund --prefix "$RUNNER_TEMP/npm" "$RUNNER_TEMP"/packages/*.tgz
      - name: The Debian packages lead to a URL in three commands
        run: |
          sudo apt-get update
          sudo apt-get install --yes "$RUNNER_TEMP"/packages/*.deb
          sudo tools/test-installed /usr/bin join

  # These runners have no Docker, so no provider runs here, and nothing is rented.
  try-macos:
    needs: build-with-zig
    runs-on: macos-15
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Install Foundry
        run: npm ci --no-audit --no-fund
      - uses: actions/download-artifact@v6
        with:
          name: iono-macos-arm64
          path: ${{ runner.temp }}/packages
      - name: macOS accepts the signature, and has every symbol that the program imports
        run: |
          mkdir "$RUNNER_TEMP/iono"
          tar -xzf "$RUNNER_TEMP"/packages/iono-*.tar.gz -C "$RUNNER_TEMP/iono"
          codesign --verify --strict "$RUNNER_TEMP/iono/iono"
          DYLD_BIND_AT_LAUNCH=1 "$RUNNER_TEMP/iono/iono" --version
      - name: The wheel installs
        run: |
          python3 -m venv "$RUNNER_TEMP/venv"
          "$RUNNER_TEMP/venv/bin/pip" install "$RUNNER_TEMP"/packages/*.whl
          "$RUNNER_TEMP/venv/bin/python" -c "import ionosphere"
          cmp "$RUNNER_TEMP/iono/iono" "$RUNNER_TEMP/venv/bin/iono"
      - name: Its iono launches a market, joins it, and deposits
        run: |
          . tools/env.sh
          mkdir "$RUNNER_TEMP/launch"
          cd "$RUNNER_TEMP/launch"
          PATH=$RUNNER_TEMP/venv/bin:$PATH bash "$GITHUB_WORKSPACE/tools/lib/installed-check.sh" launch

  draft:
    if: github.event_name == 'push'
    needs: [try-linux, try-macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v6
        with:
          path: artifacts
      - name: Attach the packages to a draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mkdir packages
          # Both builds for Linux have the packages that fit every processor, under the same names.
          for artifact in artifacts/*; do cp "$artifact"/* packages/; done
          (cd packages && sha256sum -- *) >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "" packages/* SHA256SUMS
