# Looks for known vulnerabilities in the Go code that each module calls. It also runs daily, since a new advisory needs
# no commit.
name: Vulnerabilities

on:
  push:
    branches: [main]
  pull_request:
    paths: ["**/go.mod", "**/go.sum"]
  schedule:
    - cron: "43 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true # the standard library is checked too
          cache-dependency-path: |
            **/go.sum
            .github/workflows/vulnerabilities.yml
      - run: go install golang.org/x/vuln/cmd/govulncheck@latest
      - name: Check every module
        # -test includes the modules that have only tests.
        run: |
          status=0
          for file in $(git ls-files go.mod '*/go.mod'); do
            echo "== $file"
            govulncheck -C "$(dirname "$file")" -test ./... || status=1
          done
          exit "$status"
