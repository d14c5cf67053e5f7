name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  DESKRAFT_REQUIRE_PROGRAMS: "1"  # A missing or unusable program fails its tests instead of skipping them.

jobs:
  nightly:
    runs-on: ubuntu-latest
    # Both tiers take up to 40 minutes and the nightly run 180. The rest is for fixed parts that overrun.
    timeout-minutes: 300
    container:
      image: python:3.15-trixie
      # The disk faults mount file systems, and the packet faults make network namespaces.
      options: --shm-size=1g --init --privileged
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0  # Some tests run the code of earlier commits.
      - uses: actions/setup-node@v6
        with:
          node-version-file: package.json
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The scripts install the other programs that the tests run. This one would become a workstation's system logger.
      - run: apt-get update && apt-get install --yes --no-install-recommends rsyslog-gnutls
      - run: ./scripts/test all
      - run: ./scripts/nightly --hours 3
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: nightly-reports
          path: build/nightly

  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version-file: package.json
      - run: ./scripts/release --audit
      - run: npm audit
        if: ${{ !cancelled() }}
