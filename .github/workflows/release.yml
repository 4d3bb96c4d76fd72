# Builds the packages of a tag such as v0.8.0, and attaches them to a draft release, which a maintainer then publishes.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  check:
    uses: ./.github/workflows/ci.yml

  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # scripts/package.sh clones the repository, and reads its tags
          persist-credentials: false
      - name: Check that the tag is the version of the program
        run: |
          grep -qxF "const Release = \"${GITHUB_REF_NAME#v}\"" internal/net/protocol/protocol.go ||
            { echo "$GITHUB_REF_NAME is not the Release of internal/net/protocol/protocol.go" >&2; exit 1; }
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release contains nothing that another run has compiled
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: scripts/package.sh "$RUNNER_TEMP/packages"
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: ${{ runner.temp }}/packages
          if-no-files-found: error
          retention-days: 7

  # Only this job may write to the repository, and it runs none of its code.
  draft:
    needs: [check, package]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: packages
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag --title "Parley ${GITHUB_REF_NAME#v}" \
            --notes "The [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md) says how to upgrade."
