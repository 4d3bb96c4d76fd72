package memory

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/param"
	"parley/internal/storage/rowstore"
)

// SizeKeys lists the job keys that determine the size of a model, for errors that know nothing of the job.
const SizeKeys = "(data.text.max_terms, data.min_count, data.hash.bits, " +
	"model.topics, model.rank, model.dim, model.hidden, model.min_count, model.leaves, model.bins)"

const (
	// maxHeadroom caps the headroom: the tenth of the limit that is kept free for growth between two checks.
	maxHeadroom = 512 << 20
	// Less than 1/leastShare of the limit is no reason for a shortage. So a job of that size is never stopped, nor waited
	// for.
	leastShare = 20
)

// Usage is a Reading, with what is known of each job.
type Usage struct {
	Reading
	Jobs map[param.JobID]Share // also of those that have just ended, whose memory is still being freed
}

// Share is the memory of a job, in bytes.
type Share struct {
	Parameters int64 // of its ranges and replicas, which count their bytes
	Other      int64 // its part of the process's growth: see ledger
	// Processes is the memory of its model processes. It is not in Reading.Used, but lowers Reading.Limit.
	Processes int64
	Promised  int64 // see Guard.Promise
}

// Bytes returns what the job is taken to use.
func (s Share) Bytes() int64 { return s.Parameters + s.Other + s.Processes }

func (r Reading) headroom() int64 { return min(r.Limit/10, maxHeadroom) }

// Free returns how much more may be used. It is negative within the headroom.
func (r Reading) Free() int64 {
	if r.Limit <= 0 {
		return 1 << 62
	}
	return r.Limit - r.headroom() - r.Used
}

// FreeWithoutCaches is Free if all cached rows were moved to disk, as they are when memory gets short.
func (r Reading) FreeWithoutCaches() int64 { return r.Free() + rowstore.Process.Evictable() }

// untilFatal returns how much more may be used before the last moment to act. The margin is less than half of the
// headroom.
func (r Reading) untilFatal() int64 {
	if r.Fatal == 0 {
		return 1 << 62
	}
	return r.Fatal - min(r.Fatal/25, 200e6) - r.Used
}

// String is for messages.
func (r Reading) String() string {
	return fmt.Sprintf("the node uses %s of %s, of which %s must stay free",
		Megabytes(r.Used), Megabytes(r.Limit), Megabytes(r.headroom()))
}

// Megabytes formats a size for a message.
func Megabytes(bytes int64) string { return fmt.Sprintf("%.0f MB", float64(bytes)/1e6) }

// Errorf returns the param.Full error of a job that is out of memory on a node. more is what the job has asked for, or 0.
// The error's param.Shortage names the jobs without which it might fit.
func (u Usage) Errorf(node param.NodeID, job param.JobID, more int64, format string, args ...any) error {
	shortage, others := &param.Shortage{Node: node}, int64(0)
	for _, id := range slices.Sorted(maps.Keys(u.Jobs)) {
		if bytes := max(u.Jobs[id].Bytes(), u.Jobs[id].Promised); id != job && bytes >= u.Limit/100 {
			shortage.Rivals, others = append(shortage.Rivals, id), others+bytes
		}
	}
	if others < u.Limit/leastShare || u.Jobs[job].Parameters+more > u.Limit-u.headroom() {
		shortage.Rivals = nil
	}
	return &param.Error{Kind: param.Full, Err: fmt.Errorf(format, args...), Shortage: shortage}
}
