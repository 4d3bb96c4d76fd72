package trainer

import (
	"fmt"
	"math/bits"
	"runtime"
	"sync"
)

// This file keeps a host within its node's memory. memoryBudget estimates what a round needs, decides from that how
// many workers or batches run at a time, and fails the job with advice if even one round does not fit. minibatchLoop
// and fullBatchDriver ask it in each round. None of these decisions changes a result.
//
// The host runs one job on one trainer. A key is one parameter, and Plan.Keys is their number in the model. A column
// has Plan.Width keys, and Config.Pulled is the number of floats that are pulled for each key. All sizes are in bytes.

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
	// Spares reports whether there is room for so many bytes that the host wants only for speed, and could do without.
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

// concurrency returns how many of some members compute at a time. The members are the host's workers under a full-batch
// method.
func (d *fullBatchDriver) concurrency(members int) int {
	return min(members, d.host.memory.atOnce(d.workerBytes()))
}

// workerBytes returns the memory that a worker needs while it computes, or 0 if that is little.
func (d *fullBatchDriver) workerBytes() int64 {
	if method, ok := d.method().(WorkerSizer); ok {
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

// readKeyBytes is the memory for reading a parameter: it is in a response, and in the joined result. Each is a float32.
const readKeyBytes = 2 * 4

// memoryBudget asks a host's MemoryGuard before the large allocations of its rounds. Their buffers are reused,
// so it asks only for what exceeds the largest round so far. It is safe for concurrent use.
type memoryBudget struct {
	// config is the host's configuration.
	config *Config
	// cores is the number of cores when the job began.
	cores int
	// evaluationBytes returns the least memory that evaluating the model will take. A round is admitted only if the
	// evaluation fits too, so that a job fails at its start and not at its end.
	evaluationBytes func() int64
	// guard is nil if there is no limit.
	guard MemoryGuard
	// limit is the guard's limit in bytes when the job began, or 0 if there is none or it is unknown.
	limit int64
	// room is how many bytes of the limit the job's Footprint leaves for rounds.
	room int64

	// mu guards the fields below.
	mu sync.Mutex
	// round is the number of bytes of the largest round so far.
	round int64
	// err is the error of the first round that did not fit. All later rounds get it too.
	err error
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

// require is MemoryGuard.Require, and succeeds if there is no guard.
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
	// The Footprint checks an estimate of all that the job will need, and the guard what is free at the moment.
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
	// batchBytesPerCore is what the batches of a core may take together. That leaves a core its four batches (see
	// blocksFor) at the usual size of about 20 MB, and fewer if they are larger.
	batchBytesPerCore = 96 << 20
)

// ActivationSizer is a Learner that keeps intermediate results for each row of a batch, such as a neural network.
type ActivationSizer interface {
	// ActivationBytes returns their memory for so many rows.
	ActivationBytes(rows int) int64
	// DropActivations leaves that memory to the garbage collector, until the next batch.
	DropActivations()
}

// batchBytes returns the memory for learning from a batch with so many parameters and rows. A pulled float takes 4
// bytes.
func (b *memoryBudget) batchBytes(keys int64, rows int) int64 {
	bytes := batchCopies * 4 * keys * int64(b.config.Pulled)
	if model, ok := b.config.Model.(ActivationSizer); ok {
		bytes += model.ActivationBytes(rows)
	}
	return bytes
}

// blockLimit returns how many batches of a size the host works on at a time. That is at least one for each core, unless
// they would take more than a third of the host's memory. A block is the memory of one mini-batch. blocksFor is the
// number that keeps the cores busy: four for each, or more if the batches are small.
func (b *memoryBudget) blockLimit(batchBytes int64) int {
	room := int64(b.cores) * max(batchBytes, batchBytesPerCore)
	if b.limit > 0 {
		room = min(room, b.room/3)
	}
	return int(max(1, min(int64(blocksFor(b.config.Plan.Job.Run.Batch, b.cores)), room/max(1, batchBytes))))
}

// maxBatchKeys returns how many parameters a batch has if none of its rows share a column.
func (b *memoryBudget) maxBatchKeys() int64 {
	p := b.config.Plan
	// BatchKeys estimates the keys of a batch of a user's own model, and assumes that half of its ids recur.
	if b.config.User != nil {
		return min(int64(p.Keys), 2*int64(p.BatchKeys()))
	}
	// RowValues is the mean number of nonzeros in a row.
	return min(int64(p.Keys), int64(p.Job.Run.Batch)*p.RowValues()*int64(p.Width))
}

// admitBatch checks the memory for a batch with so many parameters, and adapts the number of batches at a time to it.
func (h *Host) admitBatch(bytes int64, keys int) error {
	advice := "lower run.batch"
	// The advised batch is half of the size that would just fit, since fewer rows share fewer columns, and the servers
	// need room too.
	fits := h.memory.room / 3 // the share of blockLimit
	if 0 < fits && fits < bytes {
		advice += fmt.Sprintf(" to %d", max(1, int64(h.config.Plan.Job.Run.Batch)*fits/bytes/2))
	}
	largest, err := h.memory.requireRound(bytes, int64(keys), "the %d parameters of a batch", advice)
	if err == nil && largest > 0 {
		// h.blocks is the pool from which workers take the memory of their batches.
		h.blocks.setLimit(h.memory.blockLimit(largest))
	}
	return err
}

// PartialSums returns how many contributions a host has at most, if concurrent of its workers compute at a time:
// theirs, and one that waits on each level of the reduction tree. Contributions are added in pairs along that binary
// tree, so a sum may have to wait for the one beside it.
func PartialSums(workers, concurrent int) int64 {
	return int64(min(workers, concurrent+bits.Len(uint(max(1, workers)-1))))
}

// admitFullBatch checks the memory for a round of a full-batch method that pulls the given number of keys. Each key
// needs its offset in the request, two copies of its pulled floats (the response and the state), and up to three pushed
// floats, all of 4 bytes. A worker needs workerBytes while it computes. A sum that waits has been rounded from float64
// to float32, which leaves about a third of that.
func (b *memoryBudget) admitFullBatch(keys int64, workers int, workerBytes int64) error {
	concurrent := min(workers, b.atOnce(workerBytes))
	waiting := PartialSums(workers, concurrent) - int64(concurrent)
	bytes := keys*int64(4+2*4*b.config.Pulled+3*4) + int64(concurrent)*workerBytes + waiting*workerBytes/3
	_, err := b.requireRound(bytes, keys, "the %d parameters that a full-batch method has on each trainer",
		"use a mini-batch optimizer such as adagrad where the model has one")
	return err
}

// admitRound checks the memory for a round that pulls so many parameters by key.
func (d *fullBatchDriver) admitRound(keys int) error {
	// present are the members that take part in this round.
	present, _ := d.group.Present()
	method, ok := d.method().(MemoryEstimator)
	if !ok {
		return d.host.memory.admitFullBatch(int64(keys), len(present), d.workerBytes())
	}
	bytes := method.RoundBytes(len(present), d.concurrency(len(present)))
	_, err := d.host.memory.requireRound(bytes, int64(d.host.config.Plan.Keys),
		"its copies and sums of the %d parameters", "make the model smaller (model.topics, model.rank)")
	return err
}
