name: Random systems

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  oracles:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: python launch.py install test
      - name: Compare the engines on systems from fresh seeds
        run: .venv/bin/python tests/oracle/long_run.py --duration 30m --processes 4
