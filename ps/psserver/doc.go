// Package psserver is the parameter server's gRPC service. It drives the ranges of package ps.
//
// The main type is Server, of which a node has one. Trainers pull from its ranges and push to them, through package
// psclient. The node's agent (node/agent) creates, fences, moves, replicates and drops ranges on the coordinator's
// orders. The Server owns the ranges' locks, the gRPC streams of the trainers, and the pending responses.
//
// # Files
//
//   - server.go has Server, its table of ranges (hostedRange), and the calls that create, fence and drop them.
//   - exchange.go serves a trainer's stream of pulls and pushes. dispatcher.go spreads its requests over goroutines,
//     and replyqueue.go sends its replies.
//   - read.go streams weights, for evaluating and saving a model.
//   - snapshot.go schedules the snapshots of a checkpoint, and move.go hands ranges to other servers and takes them in.
//   - replica.go keeps the replica of a range up to date and promotes it, and replicaclient.go sends it the updates.
//   - memory.go rejects jobs that do not fit in memory, and status.go reports progress for heartbeats.
//
// # Concurrency
//
// A Server is safe for concurrent use. Each range has its own lock, under which no I/O is done. Applying a round may
// hold it for minutes, so the methods that serve the whole node never wait for it. Status, for heartbeats, reads a
// published copy of the progress, and Holdings lists the ranges from the server's own table. Drop, and the eviction of
// a job for which memory has run out, remove the job's ranges from that table at once. A busy range then rejects its
// pending requests when its lock is free. A method whose name ends in Locked needs the lock of its receiver.
package psserver
