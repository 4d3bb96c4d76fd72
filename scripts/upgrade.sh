#!/usr/bin/env bash
# Upgrades a cluster of local processes from an earlier release to this tree, node by node, while a batch job and a
# stream run: with the coordinator first, with it last, and with a Raft group. Fails if a job is lost, or mixes the
# releases.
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
go test -trimpath ./test/process -count 1 -v -run 'TestRollingUpgrade$' -upgrade-from "$from"
