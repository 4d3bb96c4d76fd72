// Package param defines the basic types that all other packages share: IDs of jobs, nodes, workers and
// ranges, parameter indices (Key), counters such as Round, Version and Term, and error kinds. It imports
// only the standard library. Its values are plain data, except TreeSum, which is not safe for concurrent
// use.
package param

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// JobID names one training run within a cluster.
type JobID string

// With returns the ID with the job's secret pass, which nodes need to access its parameters.
func (id JobID) With(pass string) JobID {
	if pass == "" {
		return id
	}
	return id + "/" + JobID(pass)
}

// Cut is the inverse of With.
func (id JobID) Cut() (JobID, string) {
	job, pass, _ := strings.Cut(string(id), "/")
	return JobID(job), pass
}

// NodeID names one agent process; it stays the same over reconnects and
// changes when the process is started anew.
type NodeID string

// Key is the index of a parameter. In a model with one parameter per column it is the column, and the bias
// has the index after the last column.
type Key uint64

// Worker numbers the workers of a job, from 0. A worker is a fixed part of the work,
// which any trainer can do.
type Worker uint32

// RangeID numbers a job's parameter ranges, 0..ranges-1.
type RangeID uint32

// ReplicaView distinguishes the successive replicas of a range.
type ReplicaView uint16

// Views is the number at which a ReplicaView wraps around.
const Views = 1 << 15

// Copy returns the ID of a replica of the range. It includes the view, so requests for a stale replica do not reach it.
func (id RangeID) Copy(v ReplicaView) RangeID { return 1<<31 | RangeID(v%Views)<<16 | id }

// IsCopy reports whether the number is that of a replica.
func (id RangeID) IsCopy() bool { return id>>31 == 1 }

// View tells which replica of a range it is.
func (id RangeID) View() ReplicaView { return ReplicaView(id>>16) % Views }

// Original returns the ID of the range, without the replica bits.
func (id RangeID) Original() RangeID { return id & 0xffff }

// ShardID numbers a dataset's data shards in logical row order.
type ShardID uint32

// Round numbers the rounds of a job, from 0. In round r, every worker reads version r of
// the parameters and contributes once.
type Round uint64

// Version is the number of rounds that a range has applied. It begins at 0.
type Version uint64

// Term numbers the assignments of a worker to trainers. It grows with each of them, and
// ranges reject messages of older terms.
type Term uint64

// Span is the half-open interval of keys [Lo, Hi).
type Span struct{ Lo, Hi Key }

// Len returns the number of keys in the span.
func (s Span) Len() int { return int(s.Hi - s.Lo) }

// Contains reports whether k lies in the span.
func (s Span) Contains(k Key) bool { return s.Lo <= k && k < s.Hi }

// String returns the span as a half-open interval.
func (s Span) String() string { return fmt.Sprintf("[%d, %d)", s.Lo, s.Hi) }

// LosslessFloat is a float64 that keeps all of its bits in JSON, and may be NaN or infinite.
type LosslessFloat float64

// MarshalText implements [encoding.TextMarshaler].
func (x LosslessFloat) MarshalText() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(x), 'g', -1, 64), nil
}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (x *LosslessFloat) UnmarshalText(text []byte) error {
	f, err := strconv.ParseFloat(string(text), 64)
	*x = LosslessFloat(f)
	return err
}

// MachineOf returns the host in a node's address. Nodes with the same host are taken to fail together.
func MachineOf(address string) string {
	if port := strings.LastIndexByte(address, ':'); port >= 0 {
		return address[:port]
	}
	return address
}

// WorkerTime is the breakdown of a worker's time over some rounds.
type WorkerTime struct {
	Rounds  uint64        // contributed to
	Read    time.Duration // until the rows of a batch or a data shard were there
	Compute time.Duration
	Push    time.Duration // until all ranges had the contribution
	Wait    time.Duration // then, until the first range answered from the next version: for other workers, and for the servers
	Pull    time.Duration // from then on, until all ranges had answered
}

// Add adds o to s.
func (s *WorkerTime) Add(o WorkerTime) {
	s.Rounds += o.Rounds
	s.Read += o.Read
	s.Compute += o.Compute
	s.Push += o.Push
	s.Wait += o.Wait
	s.Pull += o.Pull
}

// Total returns the sum of all durations.
func (s WorkerTime) Total() time.Duration { return s.Read + s.Compute + s.Push + s.Wait + s.Pull }
