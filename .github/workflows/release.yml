# When a release is published, builds and tests the program for each system, and attaches it and the lab.
name: Release

on:
  release:
    types: [published]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  lab:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - run: cargo xtask lab
      - uses: actions/upload-artifact@v6
        with:
          name: dist
          path: dist
      - uses: actions/upload-artifact@v6
        with:
          name: release-lab
          path: zebu-lab.html

  program:
    needs: lab
    strategy:
      fail-fast: false
      matrix:
        include:
          # A program needs a C library at least as new as the one that it was built with. The image has glibc 2.35.
          - { os: ubuntu-24.04, target: x86_64-unknown-linux-gnu, image: "buildpack-deps:jammy" }
          - { os: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu, image: "buildpack-deps:jammy" }
          - { os: ubuntu-latest, target: x86_64-unknown-linux-musl }
          - { os: macos-latest, target: aarch64-apple-darwin }
          # Not every Windows has the runtime of Visual C++.
          - { os: windows-latest, target: x86_64-pc-windows-msvc, suffix: .exe, flags: -Ctarget-feature=+crt-static }
    runs-on: ${{ matrix.os }}
    env:
      TRIPLE: ${{ matrix.target }}
      RUSTFLAGS: ${{ matrix.flags }}
      ZEBU: target/${{ matrix.target }}/packaged/zebu${{ matrix.suffix }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - uses: actions/download-artifact@v7
        with:
          name: dist
          path: dist
      - if: endsWith(matrix.target, 'musl')
        run: sudo apt-get update && sudo apt-get install --yes musl-tools
      - run: rustup toolchain install && rustup target add "$TRIPLE"
      - if: ${{ !matrix.image }}
        run: cargo build --locked --profile packaged -p zebu --target "$TRIPLE"
      - if: matrix.image
        env:
          IMAGE: ${{ matrix.image }}
        run: >
          docker run --rm --user "$(id -u):$(id -g)" --env HOME --volume "$HOME:$HOME" --workdir "$PWD" "$IMAGE"
          "$HOME/.cargo/bin/cargo" build --locked --profile packaged -p zebu --target "$TRIPLE"
      - run: python -m pip install -r native/tests/kazoo/requirements.txt
      - run: python -m unittest discover -v -s native/compat/platforms
      - name: Pack
        run: |
          mkdir "zebu-$TRIPLE"
          cp "$ZEBU" LICENSE README.md "zebu-$TRIPLE"
          cargo xtask licenses > "zebu-$TRIPLE/THIRD-PARTY-LICENSES"
          tar -czf "zebu-$TRIPLE.tar.gz" "zebu-$TRIPLE"
      - uses: actions/upload-artifact@v6
        with:
          name: release-${{ matrix.target }}
          path: zebu-*.tar.gz

  # Also if a system has failed. Running that job again adds its file.
  attach:
    needs: [lab, program]
    if: ${{ !cancelled() && needs.lab.result == 'success' }}
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: release-*
          merge-multiple: true
      - run: sha256sum zebu-* > SHA256SUMS
      - run: gh release upload "$GITHUB_REF_NAME" zebu-* SHA256SUMS --clobber --repo "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
