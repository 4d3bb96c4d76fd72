# Runs the checks that are too long for .ci/run. CONTRIBUTING.md says what each verifies, and which ones are missing here.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  check:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        # packages are installed with apt. root is for network namespaces and mounts.
        # java is 17 for the servers whose pinned versions are not made for 25.
        # python is a further interpreter, for a client that does not support the project's.
        include:
          - {command: scripts/cross.sh neon windows darwin rest, packages: qemu-user}
          - {command: scripts/same-bits.sh, packages: qemu-user}
          - {command: scripts/upgrade.sh}
          - {command: scripts/faults.sh 100 "$GITHUB_RUN_NUMBER", packages: iproute2 nftables, root: true}
          - {command: scripts/faults.sh each, packages: iproute2 nftables, root: true}
          - {command: go test -trimpath ./test/networks -long -count 1 -timeout 1h, packages: iproute2 nftables, root: true}
          - {command: scripts/secure.sh, packages: iproute2, root: true}
          - {command: scripts/hundred-starts.sh}
          - {command: scripts/month.sh 1000}
          - {command: scripts/mutate-protocol.sh}
          - {command: scripts/kubernetes.sh emulated}
          - {command: scripts/python.sh -m slow}
          - {command: scripts/serving.sh clients, python: "3.13"}
          - {command: scripts/serving.sh limits, packages: wrk}
          - {command: scripts/serving.sh swaps, packages: wrk}
          - {command: scripts/spark.sh, java: "17"}
          - {command: scripts/stores.sh kudu, java: "17"}
          - {command: scripts/stores.sh hbase, java: "17"}
          - {command: scripts/stores.sh neo4j, java: "25"}
          - {command: scripts/stores.sh hdfs, java: "25"}
          - {command: scripts/stores.sh mongodb, micromamba: true}
          - {command: scripts/stores.sh azure}
          - {command: scripts/stores.sh google}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # scripts/upgrade.sh builds an earlier release
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache-dependency-path: |
            **/go.sum
            .github/workflows/nightly.yml
      - if: matrix.python
        uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - uses: actions/setup-python@v7 # the last one provides python3
        with:
          python-version-file: .python-version
      - if: matrix.java
        uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: ${{ matrix.java }}
      - if: matrix.micromamba
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - if: matrix.packages
        name: Install packages
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends ${{ matrix.packages }}
      - if: ${{ !matrix.root }}
        name: Run the check
        run: ${{ matrix.command }}
      - if: matrix.root
        name: Run the check as root
        run: sudo env "PATH=$PATH" "GOCACHE=$(go env GOCACHE)" "GOMODCACHE=$(go env GOMODCACHE)" ${{ matrix.command }}
