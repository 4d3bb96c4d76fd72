#!/usr/bin/env bash
# Upgrades clusters of local processes from an earlier release to this tree, by the steps of the manual, while a batch
# job and a stream run. One has three coordinators, and one a single one. Fails if a job is lost, or if a cluster accepts
# a node or client of the other release.
#
#   scripts/upgrade.sh [COMMIT|BINARY]      the earlier release; by default f878acb3, which is 0.7.0
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused

from=${1:-f878acb3}
if [ -f "$from" ]; then
	from=$(realpath "$from")
fi
cd "$(dirname "$0")/.."
if [ ! -f "$from" ]; then
	scratch=$(mktemp -d)
	trap 'rm -rf "$scratch"' EXIT
	git archive "$from" | tar -x -C "$scratch"
	go -C "$scratch" build -trimpath -buildvcs=false -o parley ./cmd/parley
	from=$scratch/parley
fi
go test -trimpath ./test/process -count 1 -v -run 'TestUpgrade$' -upgrade-from "$from"
