name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/run

  platforms:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - name: Check two-phase commit, which blocks
        run: |
          status=0
          python launch.py check 2pc --crashes 1 || status=$?
          test "$status" -eq 1
      - name: Run the core tests
        run: python launch.py test
      - name: Install all extras
        run: python launch.py install dev
      - name: Run the main commands and the MCP server
        run: |
          PATH="$PWD/.venv/bin:$PWD/.venv/Scripts:$PATH"
          python .ci/main_commands.py
          pytest tests/cli/test_mcp.py
