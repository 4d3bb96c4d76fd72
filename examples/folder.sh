#!/bin/sh
# From a folder of documents to its topics, the topic browser and a search.
#
#   examples/folder.sh [FOLDER [QUERY]]
#
# The default folder is Parley's own manual. The results are written to runs/folder. It needs parley on the PATH.
set -eu
here=$(dirname "$0")
folder=$(cd "${1:-$here/../docs}" && pwd)
query=${2:-what happens when a server fails}
model=$PWD/runs/folder

# Each file is a document. The language is detected, and its stop words are removed.
parley train "$here/folder.yaml" data.train="$folder" output="$model" --force

# List the topics, and write the browser: one page that works offline.
parley topics "$model" --corpus "$folder" --html "$model/topics.html"
printf '\nOpen %s in a web browser.\n\n' "$model/topics.html"

# The first search caches the vectors of the documents, so that further ones are fast.
parley similar "$model" "$folder" "$query" --top 5
