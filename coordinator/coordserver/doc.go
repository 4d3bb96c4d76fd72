// Package coordserver is the cluster coordinator as a gRPC service. It drives one coordinator.Machine for each job, and
// owns what the machines lack: the sessions of nodes and their leases, the clock, the job queue, and the job store. The
// store is a directory that survives restarts, and is replicated by Raft if there are several coordinators.
//
// Its main type is Server, which package node creates. Agents register with it, receive orders and send responses
// (service Control). Clients submit, watch and stop jobs (service Jobs). Package node/rafthost connects it to the Raft
// group, through Server.Lead, Server.Stored and ApplyEntry.
//
// # The path of a message
//
// A node's response arrives in Server.receive, which decodes it and steps the job's machine. The jobDriver then takes
// the machine's events and orders. It keeps the events in the jobRecord, where watchers read them, and encodes the
// orders and queues them for their sessions. A few orders first wait until the storeWriter has persisted the job's
// state. Server.tick checks leases and deadlines ten times a second.
//
// # Files
//
// The Server and its calls:
//
//   - server.go creates the parts of a Server, and runs the tick. environment.go has what the parts share, and
//     clock.go their clock.
//   - jobs.go has the calls that change jobs. status.go and summary.go describe jobs and nodes. uploads.go and plans.go
//     tell others what jobs still need on disk.
//   - leader.go follows the leadership of a Raft group.
//
// Nodes (membership and linkWatcher):
//
//   - session.go serves a node's stream, receive.go handles its messages, and sessiontable.go holds the sessions.
//   - membership.go opens, drains and ends sessions, and roster.go remembers the nodes that were lost.
//   - heartbeat.go decides when a silent node has failed. loadmeter.go lengthens the lease of a node under load, and
//     witness.go that of a node whose data still reaches its peers.
//   - unreachable.go keeps work away from nodes that others cannot reach.
//
// Jobs (jobDriver):
//
//   - record.go has the state of one job, jobtable.go all jobs, and queue.go the order in which they start.
//   - driver.go steps the machines, and isolate.go confines a panic to its job. loads.go tells each job how busy
//     the others keep a node.
//   - encode.go and decode.go convert orders and responses to and from protocol buffers. outbox.go sends the orders,
//     packed.go caches their large fields, and dictionaries.go serves and stores the parts of large dictionaries.
//   - sharing.go requeues jobs that lack memory, and suspects.go finds jobs that kill nodes. memory.go stops a job
//     that fills the coordinator's own memory.
//   - deliver.go sees to it that the results of an ended job reach its output.
//
// Storage (storeWriter, jobStore and retention):
//
//   - writer.go persists changes. store.go defines the files of a job, and change.go writes them.
//   - recovery.go loads them after a restart or an election, and backup.go streams them to others.
//   - archive.go shrinks the records of ended jobs in memory, and retention.go removes them in the end.
//
// # Concurrency
//
// A Server is safe for concurrent use. One lock, environment.mu, guards all sessions, records and machines. A method
// whose name ends in Locked must be called with it held, and so must the methods of jobRecord, jobTable and
// sessionTable, unless the record is still private to its caller. No file or network I/O happens under the lock, and
// no work that may outlast a lease, such as packing a manifest. Messages to a node go into an unbounded queue, so sending
// never blocks. storeWriter.flushing is taken before the other two locks, and jobStore.writing is never held together
// with environment.mu.
package coordserver
