#!/usr/bin/env bash
# Tests the manifests of deploy/kubernetes. Every model must have the hash of a run in one process. Prints a line for
# each check, and for each part that it skips; exit code 1 if a check fails. Each part takes a few minutes.
#
#   scripts/kubernetes.sh [PART...]      by default all parts:
#
#   emulated   In Docker containers that emulate pods: a cluster trains while its pods are deleted and machines are lost.
#   standing   On the cluster of kubectl: 50 commands through one port-forward, and a Job that starts right after a
#              rotation, is deleted, and resumes.
#   indexed    On the cluster of kubectl: the indexed Job, whose pods are deleted while it trains.
#
# PARLEY_IMAGE=NAME:TAG is an image of this checkout, from scripts/image.sh. The part emulated builds one if it is not
# set. The others need one that the cluster can pull or has loaded, the image of shared/copy.yaml, and a default storage
# class with ReadWriteMany. They work in a namespace of their own, which is deleted afterwards.
# PARLEY=path/to/parley uses that binary on this machine instead of building one.
set -euo pipefail
export CGO_ENABLED=0 # as in README, so that its compiled packages are reused
export LC_ALL=C
cd "$(dirname "$0")/.."

[ $# -gt 0 ] || set -- emulated standing indexed
for part; do
	if [[ ! $part =~ ^(emulated|standing|indexed)$ ]]; then
		echo "usage: scripts/kubernetes.sh [emulated] [standing] [indexed]" >&2
		exit 2
	fi
done

work=$(mktemp -d) namespace='' built='' forward='' passed='' prepared='' obstacle=''
manifests=$work/kubernetes
epochs=600 # enough for a job to outlast what is done to it

# finish removes all that was started, and keeps the logs of a failure.
finish() {
	set +e
	[ -z "$forward" ] || kill "$forward" 2>/dev/null
	[ -z "$built" ] || docker rmi "$built" >/dev/null
	if [ -n "$namespace" ]; then
		[ -n "$passed" ] || save_logs
		kubectl delete namespace "$namespace" --wait=false >/dev/null
	fi
	if [ -n "$passed" ]; then rm -rf "$work"; else echo "logs are in $work" >&2; fi
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

save_logs() {
	local pod
	kube get events >"$work/events.log"
	for pod in $(kube get pods --output name); do
		kube logs "$pod" >"$work/${pod#pod/}.log" 2>&1
	done
}

found() { echo "ok: $*"; }
fail() {
	echo "failed: $*" >&2
	exit 1
}

# within SECONDS WHAT COMMAND... polls until the command succeeds.
within() {
	local deadline=$((SECONDS + $1)) what=$2
	shift 2
	until "$@" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for $what"
		sleep 0.5
	done
}

kube() { kubectl --namespace "$namespace" "$@"; }

# parley runs a command in the work directory, without the user's logins and caches.
parley() { (cd "$work" && HOME=$work XDG_CONFIG_HOME=$work/config XDG_CACHE_HOME=$work/cache PARLEY_TOKEN='' "$binary" "$@"); }

# edit FILE EXPRESSION changes a file with sed.
edit() { sed -E "$2" "$1" >"$1.new" && mv "$1.new" "$1"; }

# job_file DATA OUTPUT prints a job that reads the directory DATA.
job_file() {
	cat <<-END
		name: census
		data: {train: {path: $1/a9a.svm.zst, format: libsvm}}
		model: {kind: logistic, l2: 1e-6}
		optimizer: {kind: adagrad}
		run: {epochs: $epochs, batch: 1024, workers: 8, seed: 1, checkpoint: {every: 1s}}
		output: $2
	END
}

# hash_of reads a report, and prints the hash of its model.
hash_of() { sed -n 's/^ *"model_sha256": "\(.*\)",$/\1/p'; }

# prepare does what the parts on a cluster share, once. If they cannot run, it sets obstacle to the reason.
prepare() {
	local reason
	[ -z "$prepared" ] || return 0
	prepared=yes
	if ! command -v kubectl >/dev/null; then
		obstacle="kubectl is not installed"
	elif [ -z "${PARLEY_IMAGE:-}" ]; then
		obstacle="PARLEY_IMAGE does not name an image that the cluster can run"
	elif [[ ${PARLEY_IMAGE##*/} != *:* ]]; then
		fail "PARLEY_IMAGE=$PARLEY_IMAGE has no tag"
	elif ! reason=$(kubectl create namespace "parley-test-$$" --request-timeout=20s 2>&1); then
		obstacle="kubectl cannot create a namespace: $(tail -n 1 <<<"$reason")"
	fi
	[ -z "$obstacle" ] || return 0
	namespace=parley-test-$$
	echo "using the namespace $namespace of the context $(kubectl config current-context)"
	kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
	within 60 "the namespace's service account" kube get serviceaccount default
	configure
	kube apply -f "$manifests/shared/claim.yaml" -f "$manifests/shared/copy.yaml" >/dev/null
	if ! kube wait --for=condition=Ready pod/parley-copy --timeout=3m >/dev/null 2>&1; then
		obstacle="no pod with a shared volume starts: $(kube get events --sort-by=.lastTimestamp | tail -n 1)"
		return 0
	fi
	kube cp experiments/a9a/a9a.svm.zst parley-copy:/shared/a9a.svm.zst

	binary=$(realpath "${PARLEY:-$work/parley}")
	[ -n "${PARLEY:-}" ] || go build -trimpath -o "$binary" ./cmd/parley
	job_file "$PWD/experiments/a9a" "$work/local" >"$work/job.yaml"
	expected=$(parley train job.yaml --json 2>"$work/local.log" | hash_of)
	expected_short=$(parley train job.yaml run.epochs=2 --force --json 2>"$work/local.log" | hash_of)
	[[ -n $expected && -n $expected_short ]] || fail "the runs in one process have no hash"
}

# configure edits a copy of the manifests as docs/operations/kubernetes.md says. Low requests make the pods fit a small
# cluster, and a CPU limit keeps a fast one from finishing a job before its pods are deleted.
configure() {
	local file
	cp -R deploy/kubernetes "$manifests"
	echo 'components: [shared]' >>"$manifests/kustomization.yaml"
	for file in job indexed; do
		echo 'components: [../shared]' >>"$manifests/$file/kustomization.yaml"
		job_file /shared "/shared/$file" >"$manifests/$file/job.yaml"
	done
	for file in "$manifests"/{.,job,indexed}/kustomization.yaml; do
		edit "$file" "s|newName: .*|newName: ${PARLEY_IMAGE%:*}|; s|newTag: .*|newTag: \"${PARLEY_IMAGE##*:}\"|"
	done
	for file in "$manifests"/{server,trainer,indexed/train}.yaml; do
		edit "$file" 's|requests: \{cpu: [^,]*, memory: [^,]*|requests: {cpu: 50m, memory: 128Mi|; s|limits: \{|&cpu: 200m, |'
	done
}

# start_job DIRECTORY starts the Job of a kustomization, in the place of an earlier one.
start_job() { kube replace --force --cascade=foreground -k "$manifests/$1" >/dev/null; }

# checkpoint OUTPUT prints the name of the newest checkpoint in an output on the shared volume.
checkpoint() { kube exec parley-copy -- sh -c "ls /shared/$1/checkpoints/*/manifest.json" 2>/dev/null | tail -n 1 || true; }

is_newer() { [[ $(checkpoint "$1") > $2 ]]; }

# advances OUTPUT waits for a new checkpoint.
advances() { within 300 "a new checkpoint in /shared/$1" is_newer "$1" "$(checkpoint "$1")"; }

# conditions JOB prints the conditions that hold for a Job.
conditions() { kube get job "$1" --output 'jsonpath={.status.conditions[?(@.status=="True")].type}'; }

has_ended() { [[ $(conditions "$1") =~ Complete|Failed ]]; }

# ends JOB CONDITION waits for a Job to end, which must be as Complete or as Failed.
ends() {
	within 600 "the end of $1" has_ended "$1"
	[[ $(conditions "$1") == *$2* ]] || fail "$1 has the conditions $(conditions "$1"), and not $2"
}

# has_model OUTPUT checks the hash of a model on the shared volume.
has_model() {
	local got
	got=$(kube exec parley-copy -- cat "/shared/$1/report.json" | hash_of)
	[ "$got" = "$expected" ] || fail "/shared/$1 has the hash $got, and a run in one process $expected"
}

# has_resumed POD checks that the first epoch that a pod reports is not epoch 1. Training from the start would give
# the right hash too.
has_resumed() {
	local first
	first=$(kube logs "$1" | sed -n 's/^epoch \([0-9]*\):.*/\1/p' | sed -n 1p)
	[ "${first:-0}" -gt 1 ] || fail "$1 did not resume: its first epoch is ${first:-missing}"
}

# store_keys creates or replaces the Secret with the cluster's credentials.
store_keys() {
	kube create secret generic parley-keys --from-file="$work/security" --dry-run=client --output=yaml | kube "$1" -f - >/dev/null
}

# forwarded_commands runs commands through one port-forward, which exits if an agent resets a connection.
forwarded_commands() {
	local at round
	kubectl --namespace "$namespace" port-forward pod/parley-coordinator-0 :7700 >"$work/forward.log" 2>&1 &
	forward=$!
	within 60 "the port-forward" grep -q '^Forwarding from 127' "$work/forward.log"
	at=$(sed -n 's/^Forwarding from \(127[0-9.:]*\).*/\1/p' "$work/forward.log")
	parley keys create foreign >/dev/null
	for round in {1..10}; do
		expect 2 status --cluster "$at"
		expect 2 status --cluster "$at" --token @foreign/admin.token
		expect 0 login "$at" --token @security/admin.token
		expect 0 status --cluster "$at"
		expect 0 train job.yaml run.epochs=2 "output=forwarded-$round" --cluster "$at" # uploads the data
		[ "$(hash_of <"$work/forwarded-$round/report.json")" = "$expected_short" ] || fail "forwarded-$round has another hash"
		expect 0 jobs --cluster "$at"
		expect 0 logout "$at"
	done
	kill "$forward" || fail "the port-forward has exited: $(tail -n 2 "$work/forward.log")"
	forward=''
}

# expect CODE ARGUMENT... runs parley, which must exit with that code.
expect() {
	local code=0
	parley "${@:2}" >"$work/command.log" 2>&1 || code=$?
	[ "$code" = "$1" ] || fail "parley ${*:2} exits with $code: $(tail -n 1 "$work/command.log"); port-forward: $(tail -n 2 "$work/forward.log")"
}

standing() {
	local controller
	parley keys create security >/dev/null
	store_keys create
	kube apply -k "$manifests" >/dev/null
	for controller in statefulset/parley-coordinator statefulset/parley-server deployment/parley-trainer; do
		kube rollout status "$controller" --timeout=5m >/dev/null
	done
	forwarded_commands
	found "50 commands, and 20 that are rejected, go through one port-forward"

	parley keys rotate --keys security >/dev/null 2>&1
	store_keys replace
	start_job job
	advances job
	found "a Job trains that was started right after a rotation"
	start_job job
	ends parley-train Complete
	has_resumed job/parley-train
	has_model job
	found "a Job that is deleted and created again resumes, and has the hash of one process"
	start_job job
	ends parley-train Complete
	found "a Job whose model is finished succeeds"
	kube delete -k "$manifests" >/dev/null
}

# rank INDEX prints the name of the indexed Job's pod that runs with this index, or has succeeded.
rank() {
	kube get pods --selector "job-name=parley-indexed,batch.kubernetes.io/job-completion-index=$1" \
		--field-selector status.phase!=Failed,status.phase!=Pending --output name
}

has_rank() { [ -n "$(rank "$1")" ]; }

indexed() {
	local first
	if [ "$(kubectl get --raw /version | sed -n 's/.*"minor": *"\([0-9]*\).*/\1/p')" -lt 31 ]; then
		echo "skipped indexed: it needs Kubernetes 1.31 or later"
		return
	fi
	head -c 32 /dev/urandom | base64 | kube create secret generic parley-indexed --from-file=secret=/dev/stdin >/dev/null
	start_job indexed
	advances indexed
	first=$(rank 0)
	kube delete "$(rank 1)" >/dev/null
	advances indexed
	[ "$(rank 0)" = "$first" ] || fail "pod 0 has ended with pod 1"
	found "the indexed Job keeps training when pod 1 is deleted"
	kube delete "$first" >/dev/null
	ends parley-indexed Complete
	has_resumed "$(rank 0)"
	has_model indexed
	found "it resumes when pod 0 is deleted, and has the hash of one process"
	start_job indexed
	ends parley-indexed Complete
	found "it succeeds if its model is finished"
	echo 'modle: {}' >>"$manifests/indexed/job.yaml"
	start_job indexed
	ends parley-indexed Failed
	[ "$(kube get pods --selector job-name=parley-indexed --output name | wc -l)" -le 3 ] || fail "an invalid job file is retried"
	found "it fails without a retry if the job file is invalid"
}

emulated() {
	local reason
	if ! reason=$(docker info 2>&1 >/dev/null); then
		echo "skipped emulated: there is no Docker engine here: $(tail -n 1 <<<"$reason")"
		return
	fi
	if [ -z "${PARLEY_IMAGE:-}" ]; then
		scripts/image.sh "kube-parley:$$"
		built=kube-parley:$$
	fi
	PARLEY_IMAGE=${PARLEY_IMAGE:-$built} go -C deploy/kubernetes/test test -trimpath -count=1 -timeout 30m -v -run '^TestRollout$' .
}

for part; do
	[ "$part" = emulated ] || prepare
	if [ "$part" != emulated ] && [ -n "$obstacle" ]; then
		echo "skipped $part: $obstacle"
	else
		"$part"
	fi
done
passed=yes
