package coordinator

// This file has the timeouts of a Machine, and two switches that depend on how it is run. They are no settings of the
// job, and unrelated to NodeLimits, which cap its nodes.

import "time"

// Limits bound the waits of a job. The driver passes them to New. docs/reference/waits.md lists them with all others.
type Limits struct {
	// Start is how long a job waits for its first server and trainer.
	Start time.Duration
	// Trainer is how long a job waits for a trainer, or a server, when the last one is gone.
	Trainer time.Duration
	// Release is how long a worker that is to move may take to end its round. After that it is fenced, and restarts on
	// its new trainer as after a failure.
	Release time.Duration
	// Stall is how long a worker may make no progress although its node lives. It doubles with each stall of that
	// worker.
	Stall time.Duration
	// Tries is the number of transient failures at which the job fails: of one work unit, such as the evaluation of
	// some shards, or of a worker in one round. It also bounds other retries, such as those of reading a checkpoint.
	Tries int
	// Checkpoint is how long a job that is to stop waits for its last checkpoint.
	Checkpoint time.Duration
	// Move is how long the move of a range may take, not counting its transfer or a computation.
	Move time.Duration
	// Takeover is how long a coordinator that was restarted waits for the nodes to register.
	Takeover time.Duration
	// Return replaces Takeover if replicas can stand in for all absent nodes, so that no rollback is needed.
	Return time.Duration
	// Local is set if all nodes run in one process. Errors then omit the node's name, which would not help the user.
	Local bool
	// Gather lets a job confine itself to one node if more would slow it down (gather.go).
	Gather bool
}

// DefaultLimits are those of a cluster. Each trades a quick reaction against giving up on something that is only slow.
// Start is short because a user is waiting to hear that a role is missing, and Trainer is long because a running job
// has work to lose while a machine is replaced.
var DefaultLimits = Limits{
	Start:      30 * time.Second,
	Trainer:    5 * time.Minute,
	Release:    10 * time.Second,
	Stall:      20 * time.Second,
	Tries:      4,
	Checkpoint: 15 * time.Second,
	Move:       30 * time.Second,
	Takeover:   6 * time.Second,
	Return:     time.Second,
}
