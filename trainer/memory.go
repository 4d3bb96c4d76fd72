package trainer

import (
	"fmt"
	"math/bits"
	"runtime"
	"sync"
)

// MemoryGuard keeps a host within the memory of its node.
type MemoryGuard interface {
	// Limit returns how many bytes the node may use in all, or 0 if that is unknown.
	Limit() int64
	// Require checks that the given number of additional bytes is free. If not, it fails the job and returns an error,
	// whose message includes purpose and advice.
	Require(bytes int64, purpose, advice string) error
}

// Footprint knows what else a job keeps in the host's process: ranges, other hosts, and the model while it is saved.
type Footprint interface {
	// Room returns the bytes that these leave for the host's rounds.
	Room() int64
	// Spares reports whether the host may now take so many bytes that it could do without.
	Spares(bytes int64) bool
	// Admit checks that they fit together with a round of so many bytes and keys, and with an evaluation of so many
	// bytes. Otherwise it acts like MemoryGuard.Require. advice says how to shrink a round.
	Admit(round, keys, evaluation int64, advice string) error
}

// MemoryEstimator is a FullBatch that estimates its own memory, because that cannot be derived from the number of keys
// that it pulls.
type MemoryEstimator interface {
	// RoundBytes returns the memory that a round needs for the given number of workers, if concurrent of them compute
	// at a time.
	RoundBytes(workers, concurrent int) int64
}

// WorkerSizer is a FullBatch whose workers each need much memory while they compute.
type WorkerSizer interface {
	// WorkerBytes returns the most memory that one worker needs.
	WorkerBytes() int64
}

// concurrency returns how many of some members compute at a time.
func (t *fullBatchDriver) concurrency(members int) int {
	return min(members, t.host.memory.atOnce(t.workerBytes()))
}

// workerBytes returns the memory that a worker needs while it computes, or 0 if that is little.
func (t *fullBatchDriver) workerBytes() int64 {
	if method, ok := t.method().(WorkerSizer); ok {
		return method.WorkerBytes()
	}
	return 0
}

// atOnce returns how many tasks of so many bytes run at a time: one on each core, unless they would take more than a
// quarter of the host's memory.
func (b *memoryBudget) atOnce(bytes int64) int {
	if b.limit == 0 || bytes == 0 {
		return runtime.GOMAXPROCS(0)
	}
	return int(max(1, min(int64(runtime.GOMAXPROCS(0)), b.room/4/bytes)))
}

// readKeyBytes is the memory for reading a parameter: it is in a response, and in the joined result.
const readKeyBytes = 2 * 4

// memoryBudget asks a host's MemoryGuard before the large allocations of its rounds. Their buffers are reused,
// so it asks only for what exceeds the largest round so far. It is safe for concurrent use.
type memoryBudget struct {
	config          *Config
	cores           int
	evaluationBytes func() int64
	guard           MemoryGuard // nil: there is no limit
	limit           int64       // of the guard when the job began, or 0
	room            int64       // how much of the limit is left for rounds
	mu              sync.Mutex
	round           int64 // bytes of the largest round
	err             error // of a round that did not fit
}

// newMemoryBudget returns the budget of a host with so many cores. The caller must set its evaluationBytes.
func newMemoryBudget(config *Config, cores int) *memoryBudget {
	b := &memoryBudget{config: config, cores: cores, guard: config.Memory}
	if config.Memory != nil {
		b.limit = config.Memory.Limit()
	}
	b.room = b.limit
	if config.Footprint != nil {
		b.room = config.Footprint.Room()
	}
	return b
}

func (b *memoryBudget) require(bytes int64, purpose, advice string) error {
	if b.guard == nil {
		return nil
	}
	return b.guard.Require(bytes, purpose, advice)
}

// requireRound checks the memory for a round that needs the given bytes, and returns the bytes of the largest round so
// far. purpose is a format for the error message, with a verb for keys.
func (b *memoryBudget) requireRound(bytes, keys int64, purpose, advice string) (largest int64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.config.Footprint; f != nil && b.err == nil && bytes > b.round {
		b.err = f.Admit(bytes, keys, b.evaluationBytes(), advice)
	}
	if b.err == nil && bytes > b.round {
		b.err = b.require(bytes-b.round, fmt.Sprintf(purpose, keys), advice)
		b.round = bytes
	}
	return b.round, b.err
}

// failure returns the error of a round that did not fit, if there was one.
func (b *memoryBudget) failure() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.err
}

const (
	// batchCopies counts the copies of a batch's parameters: the responses, the model's state before and after its
	// steps, and the pushes.
	batchCopies = 4
	// batchBytesPerCore is what the batches of a core may take together.
	batchBytesPerCore = 96 << 20
)

// ActivationSizer is a Learner that keeps intermediate results for each row of a batch, such as a neural network.
type ActivationSizer interface {
	// ActivationBytes returns their memory for so many rows.
	ActivationBytes(rows int) int64
}

// batchBytes returns the memory for learning from a batch with so many parameters and rows.
func (b *memoryBudget) batchBytes(keys int64, rows int) int64 {
	bytes := batchCopies * 4 * keys * int64(b.config.Pulled)
	if model, ok := b.config.Model.(ActivationSizer); ok {
		bytes += model.ActivationBytes(rows)
	}
	return bytes
}

// blockLimit returns how many batches of a size the host works on at a time. That is at least one for each core, unless
// they would take more than a third of the host's memory.
func (b *memoryBudget) blockLimit(batchBytes int64) int {
	cores := b.cores
	room := int64(cores) * max(batchBytes, batchBytesPerCore)
	if b.limit > 0 {
		room = min(room, b.room/3)
	}
	return int(max(1, min(int64(blocksFor(b.config.Plan.Job.Run.Batch, cores)), room/max(1, batchBytes))))
}

// maxBatchKeys returns how many parameters a batch has if none of its rows share a column.
func (b *memoryBudget) maxBatchKeys() int64 {
	p := b.config.Plan
	if b.config.User != nil { // BatchKeys assumes that half of the ids recur
		return min(int64(p.Keys), 2*int64(p.BatchKeys()))
	}
	return min(int64(p.Keys), int64(p.Job.Run.Batch)*p.RowValues()*int64(p.Width))
}

// admitBatch checks the memory for a batch with so many parameters, and adapts the number of batches at a time to it.
func (h *Host) admitBatch(bytes int64, keys int) error {
	advice := "lower run.batch"
	if fits := h.memory.room / 3; 0 < fits && fits < bytes { // fewer rows share fewer columns, and the servers need room too
		advice += fmt.Sprintf(" to %d", max(1, int64(h.config.Plan.Job.Run.Batch)*fits/bytes/2))
	}
	largest, err := h.memory.requireRound(bytes, int64(keys), "the %d parameters of a batch", advice)
	if err == nil && largest > 0 {
		h.blocks.setLimit(h.memory.blockLimit(largest))
	}
	return err
}

// PartialSums returns how many contributions a host has at most, if concurrent of its workers compute at a time:
// theirs, and one that waits on each level of the reduction tree.
func PartialSums(workers, concurrent int) int64 {
	return int64(min(workers, concurrent+bits.Len(uint(max(1, workers)-1))))
}

// admitFullBatch checks the memory for a round of a full-batch method that pulls the given number of keys. Each key
// needs its offset, two copies of its pulled floats (the response and the state), and up to three pushed floats. A sum
// that waits has been rounded, which leaves about a third of workerBytes.
func (b *memoryBudget) admitFullBatch(keys int64, workers int, workerBytes int64) error {
	concurrent := min(workers, b.atOnce(workerBytes))
	waiting := PartialSums(workers, concurrent) - int64(concurrent)
	bytes := keys*int64(4+2*4*b.config.Pulled+3*4) + int64(concurrent)*workerBytes + waiting*workerBytes/3
	_, err := b.requireRound(bytes, keys, "the %d parameters that a full-batch method has on each trainer",
		"use a mini-batch optimizer such as adagrad where the model has one")
	return err
}

// admitRound checks the memory for a round that pulls so many parameters by key.
func (t *fullBatchDriver) admitRound(keys int) error {
	present, _ := t.group.Present()
	method, ok := t.method().(MemoryEstimator)
	if !ok {
		return t.host.memory.admitFullBatch(int64(keys), len(present), t.workerBytes())
	}
	bytes := method.RoundBytes(len(present), t.concurrency(len(present)))
	_, err := t.host.memory.requireRound(bytes, int64(t.host.config.Plan.Keys), "its copies and sums of the %d parameters",
		"make the model smaller (model.topics, model.rank)")
	return err
}
