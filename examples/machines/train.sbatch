#!/bin/bash
# Trains on the nodes of a Slurm job: sbatch train.sbatch job.yaml [key=value ...]
#SBATCH --nodes=3 --ntasks-per-node=1 --cpus-per-task=2
#SBATCH --requeue --open-mode=append  # continue after a preemption
#SBATCH --no-kill                     # keep running if a node fails
#SBATCH --signal=TERM@60              # write a final checkpoint before the time limit

srun --no-kill --kill-on-bad-exit=0 --wait=0 --cpus-per-task="$SLURM_CPUS_PER_TASK" bash -c '
	trap : TERM # wait for the final checkpoint
	parley train "$@" --cluster env://
	code=$?
	# srun exits with the highest code of its tasks, so only the first reports one.
	if ((SLURM_PROCID == 0)); then exit $code; fi
	# The first task is lost. If its node has failed, Slurm would keep the job until the time limit.
	if ((code == 3 && SLURM_RESTART_COUNT < 5)); then scontrol requeue "$SLURM_JOB_ID" || true; fi' parley "$@"
