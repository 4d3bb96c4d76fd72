#!/usr/bin/env bash
# Renames the Go module, for publishing it under a URL. Other programs can then fetch the
# packages with go get, and need no replace in their go.mod. The command is still called parley.
#
#   scripts/rename-module.sh example.com/you/parley
set -euo pipefail
cd "$(dirname "$0")/.."
if [ $# != 1 ] || ! [[ $1 =~ ^[a-z0-9][a-z0-9.-]*(/[A-Za-z0-9._~-]+)*$ ]]; then
	echo "usage: scripts/rename-module.sh example.com/you/parley" >&2
	exit 2
fi
OLD=$(go list -m)
export OLD NEW=$1

# replace SCRIPT PATTERN... runs Perl over the files of the repository.
replace() { git ls-files -z -- "${@:2}" | xargs -0 perl -pi -e "$1"; }

# parley/v1 is a folder of messages, and no package of Go.
replace 's{"\Q$ENV{OLD}\E/(?!v1/)}{"$ENV{NEW}/}g' '*.go' '*.proto' '*.md'
replace 's{^(\t|import )"\Q$ENV{OLD}\E"$}{$1"$ENV{NEW}"}' '*.go' '*.md'
replace 's{^(module |replace |require |\t)\Q$ENV{OLD}\E(?=[/\s])}{$1$ENV{NEW}}' '*go.mod'
replace 's{^const module = .*}{const module = "$ENV{NEW}"}' internal/testing/layers/table_test.go
git ls-files -z -- '*.go' | xargs -0 gofmt -w
scripts/generate.sh
echo "the module is called $NEW now: commit the changes"
