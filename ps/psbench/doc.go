// Package psbench benchmarks the throughput and latency of pulls and pushes. It starts server and client processes on
// the loopback interface, with the same service and client that jobs use. As a yardstick, called the baseline, it
// measures a raw TCP or TLS transfer between the same processes.
//
// The command parley bench ps calls Run, which starts the processes and takes them through a series of timed
// measurements, called phases. These cover the raw transfer; pushes and pulls of whole ranges; those of random
// parameters, whose list is cached, new, or has parameters that the server lacks; and the rate and latency of small
// requests. Serve is the main function of a server process, and Drive that of a client. They exchange JSON lines with
// Run on standard input and output, and exit when their input ends.
//
// # Files
//
//   - psbench.go has Run, the list of phases, the results, and the messages to the processes.
//   - server.go has Serve, and replicas.go its replication.
//   - client.go has Drive and the requests of each phase, and keylists.go the keys that these list.
//   - baseline.go has both ends of the raw transfer. The function network chooses between TCP and TLS.
package psbench
