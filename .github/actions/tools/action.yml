name: Install the tools for building
description: What tools/package and tools/package-iono need, and cannot install without root.

runs:
  using: composite
  steps:
    - name: Install Ubuntu's packages
      shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install --yes build-essential pkg-config help2man python3-pip python3-venv
    - name: Install the Rust of Cargo.toml
      shell: bash
      run: |
        version=$(sed -nE 's/^rust-version = "([^"]+)"/\1/p' Cargo.toml)
        rustup toolchain install "$version" --profile minimal
        rustup default "$version"
    - name: Install Node.js
      uses: actions/setup-node@v6
      with:
        node-version: 26
    - name: Install the Solidity compiler
      shell: bash
      run: npm ci --no-audit --no-fund
