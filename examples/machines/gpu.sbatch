#!/bin/bash
# Trains a PyTorch module on one GPU of a Slurm cluster: sbatch gpu.sbatch job.yaml [key=value ...]
#SBATCH --nodes=1 --ntasks-per-node=1 --cpus-per-task=8 --gpus-per-node=1
#SBATCH --requeue --open-mode=append  # continue after a preemption
#SBATCH --signal=TERM@60              # write a final checkpoint before the time limit

# Slurm names the job's GPU in CUDA_VISIBLE_DEVICES, which Parley obeys.
srun --cpus-per-task="$SLURM_CPUS_PER_TASK" parley train "$@" model.device=cuda --cluster env://
