#!/usr/bin/env bash
# Runs examples/machines/train.sbatch on the Slurm cluster that sbatch reaches, while tasks are killed and jobs are
# cancelled and preempted. Every model must match a single-process run, and no process, temporary file or secret may be
# left. Takes five to ten minutes on three idle nodes. It says which checks it skips, and stops at the first failure.
#
#   scripts/slurm.sh DIR [PARTITION]
#
#   DIR         a directory that this machine and the nodes share; the logs stay there if a check fails
#   PARTITION   a partition whose jobs preempt and requeue those of the default partition
#
# PARLEY=path/to/parley uses that binary instead of building one. EPOCHS (default 300) must keep a job running for long
# enough to be disturbed. Slurm's own variables, such as SBATCH_PARTITION and SBATCH_ACCOUNT, apply to all jobs.
set -euo pipefail
export LC_ALL=C
root=$(cd "$(dirname "$0")/.." && pwd)

if ! command -v sbatch >/dev/null; then
	echo "skipped: there is no sbatch on the PATH"
	exit 0
fi
if [ $# -lt 1 ] || [ $# -gt 2 ] || [ ! -d "$1" ]; then
	echo "usage: scripts/slurm.sh SHARED_DIRECTORY [PREEMPTING_PARTITION]" >&2
	exit 2
fi
urgent=${2:-}
patience=600 # seconds for each wait, which includes the queue
partition=${SBATCH_PARTITION:-$(sinfo --noheader --format=%P | sed -n 's/\*$//p')}
nodes=$(sinfo --noheader --Node --partition="$partition" --format=%T | grep -Ec '^(idle|mixed|allocated|completing)[~#+-]?$' || true)
if [ "$nodes" -lt 2 ]; then
	echo "skipped: the checks need 2 nodes, and the partition $partition has $nodes that work"
	exit 0
fi

work=$(mktemp -d "$(realpath "$1")/parley-slurm.XXXXXX")
# finish cancels the jobs of this run that are still in the queue.
finish() {
	local code=$?
	cd /
	[ ! -s "$work/jobs" ] || xargs scancel --quiet <"$work/jobs" || true
	if [ $code = 0 ]; then rm -rf "$work"; else echo "the logs are in $work" >&2; fi
}
trap finish EXIT
trap 'exit 130' INT TERM

mkdir "$work"/{bin,tasks}
if [ -n "${PARLEY:-}" ]; then cp "$PARLEY" "$work/parley"; else CGO_ENABLED=0 go -C "$root" build -trimpath -o "$work/parley" ./cmd/parley; fi
cd "$work"
cp "$root/examples/churn/customers.csv" "$root/examples/machines/train.sbatch" .
cat >job.yaml <<END
data: {train: customers.csv, label: churned}
model: logistic
optimizer: {kind: sgd, rate: 0.05}
run: {epochs: ${EPOCHS:-300}, batch: 16, checkpoint: {every: 1s}}
output: local
END
# The jobs find this wrapper as parley. It notes each task's process, and gives it a temporary directory that only this
# run uses. If the file kill-JOB.RANK appears, that task is killed.
export CHECK_TMP=/tmp/${work##*/}.tmp XDG_CACHE_HOME=$work/cache PATH=$work/bin:$PATH
cat >bin/parley <<'END'
#!/bin/bash
echo $$ >>"tasks/$SLURMD_NODENAME"
mkdir -p -m 700 "$CHECK_TMP"
while kill -0 $$ 2>/dev/null; do
	rm "kill-$SLURM_JOB_ID.$SLURM_PROCID" && kill -KILL $$
	sleep 0.2
done >/dev/null 2>&1 &
TMPDIR=$CHECK_TMP exec ./parley "$@"
END
chmod +x bin/parley
unset PARLEY_SECRET RANK WORLD_SIZE MASTER_ADDR MASTER_PORT

fail() {
	echo "FAILED: $*" >&2
	exit 1
}

# await WHAT COMMAND... repeats a command until it succeeds.
await() {
	local deadline=$((SECONDS + patience))
	until "${@:2}"; do
		[ $SECONDS -lt $deadline ] || fail "waited $patience s for $1"
		sleep 0.5
	done
}

# submit ARGUMENTS... runs sbatch for two nodes, unless the arguments say otherwise, and sets job.
submit() {
	job=$(sbatch --parsable --nodes=2 --cpus-per-task=1 --time=20 "$@")
	job=${job%%;*}
	echo "$job" >>jobs
}

field() { scontrol --oneliner show job "$job" | grep -o " $1=[^ ]*" | cut -d = -f 2; }
has_ended() { [[ ! $(field JobState) =~ PENDING|CONFIGURING|RUNNING|COMPLETING|REQUEUE ]]; }
logged() { grep -qs -- "$1" "slurm-$job.out"; }
has_checkpoint() { compgen -G "$1/checkpoints/*/manifest.json" >/dev/null; }
hash_of() { sed -n 's/.*"model_sha256": *"\([0-9a-f]\{64\}\)".*/\1/p' "$1/report.json"; }
same_model() { [ "$(hash_of "$1")" = "$(hash_of "$2")" ] || fail "the model in $1 differs from that in $2"; }

# while_running COMMAND... is a condition for await that fails the check if the job ends first.
while_running() {
	! has_ended || fail "job $job ended before it could be disturbed: see its log, or raise EPOCHS"
	"$@"
}

# expect CODE waits for the job, and checks its exit code.
expect() {
	await "the end of job $job" has_ended
	[ "$(field ExitCode)" = "$1:0" ] || fail "job $job ended with $(field ExitCode), and not with $1:0"
}

# passed CHECK reports a check as passed, if its jobs have left nothing behind.
passed() {
	local tasks
	[ -z "$(find . -name '.parley-secret-*')" ] || fail "$1: a secret is left"
	for tasks in tasks/*; do
		submit --nodes=1 --nodelist="${tasks#tasks/}" --wrap '! ps -o pid,comm -p "$(paste -sd , '"$tasks"')" | grep parley && rmdir "$CHECK_TMP"'
		await "the end of job $job" has_ended
		[ "$(field ExitCode)" = 0:0 ] || fail "$1: something is left on ${tasks#tasks/}: $(cat "slurm-$job.out")"
		rm "$tasks"
	done
	echo "ok: $1"
}

check_secrets() {
	submit --nodes=$((nodes > 2 ? 3 : 2)) train.sbatch job.yaml run.epochs=5 output=by-file
	expect 0
	same_model by-file short
	PARLEY_SECRET=$(head -c 24 /dev/urandom | base64) submit train.sbatch job.yaml run.epochs=5 "output=by variable"
	expect 0
	same_model "by variable" short
	passed "the model of a local run, with and without PARLEY_SECRET"
}

check_failure() {
	submit train.sbatch job.yaml data.label=absent output=invalid
	expect 2
	logged absent || fail "the log of job $job does not name the missing column"
	passed "exit code 2 reaches Slurm"
}

check_killed_task() {
	submit train.sbatch job.yaml output=killed
	await "a checkpoint" while_running has_checkpoint killed
	touch "kill-$job.1"
	expect 0
	logged Killed || fail "job $job ended before its task was killed: raise EPOCHS"
	same_model killed local
	passed "a killed task does not stop the job"
}

check_killed_first_task() {
	submit train.sbatch job.yaml output=requeued
	await "a checkpoint" while_running has_checkpoint requeued
	touch "kill-$job.0"
	expect 0
	logged "resumes from the checkpoint" || fail "job $job did not continue from its checkpoint: see its log, or raise EPOCHS"
	same_model requeued local
	passed "a job that loses its first task is requeued, and continues"
}

# These jobs run for hours, and write no checkpoint until they are stopped.
endless=(train.sbatch job.yaml run.epochs=100000 run.checkpoint.every=1h)

check_cancel() {
	submit "${endless[@]}" output=cancelled
	await "training" while_running logged "^epoch 1"
	scancel "$job"
	await "the end of job $job" has_ended
	has_checkpoint cancelled || fail "job $job has written no final checkpoint"
	passed "scancel leaves a checkpoint"
}

check_time_limit() {
	submit --time=2 "${endless[@]}" output=limited
	expect 130
	has_checkpoint limited || fail "job $job has written no final checkpoint"
	passed "a checkpoint before the time limit"
}

check_preemption() {
	if [ -z "$urgent" ]; then
		echo "skipped: preemption, since no preempting partition was given"
		return
	fi
	submit train.sbatch job.yaml output=preempted
	await "a checkpoint" while_running has_checkpoint preempted
	local training=$job first where="on other nodes" seconds=$patience
	first=$(field BatchHost)
	if [ "$nodes" -lt 3 ]; then
		echo "skipped: continuing on other nodes, which needs 3 nodes"
		where="on the same nodes" seconds=1
	fi
	submit --partition="$urgent" --nodes=1 --nodelist="$first" --exclusive --wrap "sleep $seconds"
	local intruder=$job
	job=$training
	expect 0
	scancel --quiet "$intruder"
	[ "$(field Restarts)" != 0 ] || fail "job $job was not requeued: check the partition $urgent, or raise EPOCHS"
	[ "$nodes" -lt 3 ] || [ "$(field BatchHost)" != "$first" ] || fail "job $job has continued on $first"
	logged "resumes from the checkpoint" || fail "job $job did not continue from its checkpoint"
	same_model preempted local
	passed "a preempted job continues $where"
}

check_two_jobs() {
	submit "${endless[@]}" output=neighbour
	await "training" while_running logged "^epoch 1"
	local neighbour=$job
	submit --nodelist="$(field NodeList)" train.sbatch job.yaml run.epochs=5 output=beside
	for _ in {1..60}; do [ "$(field JobState)" != PENDING ] || sleep 1; done
	if [ "$(field JobState)" = PENDING ]; then
		scancel "$job" "$neighbour"
		echo "skipped: two jobs on the same nodes, since Slurm did not start the second within a minute"
		job=$neighbour
		await "the end of job $job" has_ended
		return
	fi
	expect 0
	same_model beside short
	job=$neighbour
	scancel --signal=TERM "$job"
	expect 130 # so it has neither failed nor ended with the other job
	passed "two jobs on the same nodes"
}

check_other_commands() {
	local search=(job.yaml run.epochs=2 model.l2=1e-6..1e-2 --trials 2 --folds 1)
	./parley tune "${search[@]}" --out best-local.yaml >>local.log 2>&1
	./parley predict short customers.csv --out local.csv >>local.log 2>&1
	./parley evaluate short customers.csv --json >local.json 2>>local.log
	submit --ntasks-per-node=1 --wrap "set -e
		srun parley tune ${search[*]} --out best-srun.yaml --cluster env://
		srun parley predict short customers.csv --out srun.csv --cluster env://
		srun parley evaluate short customers.csv --json --cluster env:// >srun.json"
	expect 0
	diff <(grep -v '^#' best-local.yaml | sed s/best-local/best-srun/) <(grep -v '^#' best-srun.yaml) || fail "tune has another result"
	cmp local.csv srun.csv || fail "predict has another result"
	diff local.json srun.json || fail "evaluate has another result"
	passed "tune, predict and evaluate under srun"
}

./parley train job.yaml >local.log 2>&1
./parley train job.yaml run.epochs=5 output=short >>local.log 2>&1
check_secrets
check_failure
check_killed_task
check_killed_first_task
check_cancel
check_time_limit
check_preemption
check_two_jobs
check_other_commands
