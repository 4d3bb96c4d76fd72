# Runs .ci/run, which is the whole check of a change.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # by release.yml

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60 # .ci/run may take 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          # The key of the module and build cache. This file is part of it, since each workflow compiles other packages.
          cache-dependency-path: |
            **/go.sum
            .github/workflows/ci.yml
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: Install micromamba, with which .ci/run installs PyTorch
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Run .ci/run as root, which may install servers and create network namespaces
        run: sudo env "PATH=$PATH" "GOCACHE=$(go env GOCACHE)" "GOMODCACHE=$(go env GOMODCACHE)" .ci/run
