package coordinator

import "time"

// Limits bound the waits of a job. docs/reference/waits.md lists them with all others.
type Limits struct {
	Start      time.Duration // how long a job waits for its first server and trainer
	Trainer    time.Duration // how long a job waits for a trainer, or a server, when the last one is gone
	Release    time.Duration // how long a worker that is to move may take to end its round, before it is fenced
	Stall      time.Duration // how long a worker may make no progress although its node lives; the time doubles after each time
	Tries      int           // transient failures of a unit, or of a worker in one round, at which the job fails
	Checkpoint time.Duration // how long a job that is to stop waits for its last checkpoint
	Move       time.Duration // how long the move of a range may take, not counting its transfer or a computation
	Takeover   time.Duration // how long a coordinator that was restarted waits for the nodes to register
	// Return replaces Takeover if replicas can stand in for all absent nodes, so that no rollback is needed.
	Return time.Duration
	// Local is set if all nodes run in one process. Errors then omit the node's name, which would not help the user.
	Local bool
	// Gather lets a job take only one node if more would slow it down.
	Gather bool
}

// DefaultLimits are those of a cluster.
var DefaultLimits = Limits{Start: 30 * time.Second, Trainer: 5 * time.Minute, Release: 10 * time.Second, Stall: 20 * time.Second, Tries: 4,
	Checkpoint: 15 * time.Second, Move: 30 * time.Second, Takeover: 6 * time.Second, Return: time.Second}
