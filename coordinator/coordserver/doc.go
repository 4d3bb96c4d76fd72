// Package coordserver is the cluster coordinator as a gRPC service. It drives one coordinator.Machine for each job, and
// owns what the machines lack: the sessions of nodes and their leases, the clock, the job queue, and the job store. The
// store is a directory that survives restarts, and is replicated by Raft if there are several coordinators.
//
// Its main type is Server, which package node creates. Agents register with it, receive orders and send responses
// (service Control). Clients submit, watch and stop jobs (service Jobs). Package node/rafthost connects it to the Raft
// group, through Server.Lead, Server.Stored and ApplyEntry.
//
// A session is the stream between one node and the coordinator, and its lease is how long the node may be silent before
// it counts as failed. A manifest describes a job's dataset, with its dictionaries of categories and words. It can be
// large, so orders carry it packed, as compressed JSON.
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
//   - jobs.go has the calls that change jobs. status.go and summary.go describe jobs and nodes.
//   - uploads.go tells the nodes which uploaded files jobs still need, so that these are not evicted.
//     Server.WithPlans gives the coordinator's own node the plans of the running jobs, so that it keeps room on its
//     disk for their models.
//   - leader.go follows the leadership of a Raft group.
//
// Nodes (membership decides which nodes are members, and linkWatcher when the jobs may use them):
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
//   - encode.go completes the messages of orders, and decode.go unpacks large responses. outbox.go sends the orders,
//     packed.go caches their large fields, and dictionaries.go serves and stores the parts of large dictionaries.
//     fitted.go packs what checkpoints keep of the fitted features.
//   - sharing.go requeues jobs that lack memory, and suspects.go finds jobs that kill nodes. memory.go stops a job
//     that fills the coordinator's own memory.
//   - deliver.go has a node copy an ended job's model and report to its output directory, or waits for the client to
//     do so.
//
// Storage (jobStore is the directory, storeWriter writes to it, and retention removes ended jobs):
//
//   - writer.go persists changes. store.go defines the files of a job, and change.go writes them.
//   - recovery.go loads them after a restart or an election, and backup.go streams them to others.
//   - archive.go shrinks the records of ended jobs in memory, and retention.go removes them in the end.
//
// # Concurrency
//
// A Server is safe for concurrent use. Its main lock, environment.mu, is "the lock" in all comments, and guards all
// sessions, records and machines. A method whose name ends in Locked must be called with it held, and so must the
// methods of jobRecord, jobTable and sessionTable, unless the record is still private to its caller. No file or network
// I/O happens under the lock, and no work that may outlast a lease, such as packing a manifest. Messages to a node go
// into an unbounded queue, so sending never blocks. The queue is closed when the node's session ends.
//
// Two more locks concern only the store. storeWriter.flushing lets one batch of changes be written at a time, and is
// taken before either of the others. jobStore.writing keeps a backup from reading a job's files while they are written,
// and is never held together with environment.mu.
package coordserver
