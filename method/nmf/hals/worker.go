package hals

import (
	"context"
	"math"
	"slices"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/linalg/topicmath"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/nmf"
	"parley/trainer"
)

// workers is the trainer's side of the method, shared by all workers on one trainer. It implements trainer.FullBatch
// and trainer.ChunkPuller.
type workers struct {
	Method
	trainer.DenseWorkers
	progress
	config    *trainer.Config
	documents sync.Map // of trainer.Assignment to *documents
	parts     trainer.BufferPool[float32]
	tables    trainer.BufferPool[float32] // of zeros

	pass, chunk int             // of the round
	ranges      []param.RangeID // in the order of the pulls, so that the trainers do not all wait for the same servers
	unsolved    []*documents    // of the round's workers that lack W

	h       []float32    // the table of the chunk of H that was pulled last, followed by padding for SIMD loads
	gram    []float64    // H·Hᵀ
	sizeOfH linalg.Norms // only for worker 0
	prior   pulledPrior
	solver  *topicmath.LeastSquares
}

// RoundBytes implements trainer.MemoryEstimator. A chunk is in the responses, in h, and in the contributions that wait
// at the node's ranges. Each running worker has a table and a contribution, and one partial sum may wait on each level
// of the reduction tree. Every worker keeps its WᵀW, and the solver takes about three more matrices of that size.
func (w *workers) RoundBytes(workers, concurrent int) int64 {
	tables := int64(2 + concurrent)
	if w.updates() {
		tables += 2 // H₀, and its difference from H
	}
	contributions := 1 + trainer.PartialSums(workers, concurrent)
	return tables*w.tableBytes() + contributions*w.contributionBytes() + int64(3+workers+concurrent)*w.gramBytes()
}

// WorkerBytes implements trainer.WorkerSizer.
func (w *workers) WorkerBytes() int64 { return w.tableBytes() + w.contributionBytes() }

// tableBytes returns the size of the first chunk, which is the largest.
func (w *workers) tableBytes() int64 { return 4 * int64(w.keysBelow(0, w.Tail)) }

func (w *workers) contributionBytes() int64 {
	return w.tableBytes() + w.gramBytes()*int64(len(w.Plan.Ranges))/int64(w.ChunkCount)
}

func (w *workers) Prepare(a trainer.Assignment) error {
	d, err := w.newDocuments(a)
	if err == nil {
		w.documents.Store(a, d)
		context.AfterFunc(a.Context(), func() { w.documents.Delete(a) })
	}
	return err
}

// documentsOf fails if the assignment has ended.
func (w *workers) documentsOf(a trainer.Assignment) (*documents, error) {
	if d, assigned := w.documents.Load(a); assigned {
		return d.(*documents), nil
	}
	return nil, context.Cause(a.Context())
}

func (w *workers) Read(front *trainer.Worker) (ended bool, err error) {
	if w.h == nil {
		w.h = make([]float32, w.keysBelow(0, w.Tail)+topicmath.Padded(1))
		w.prior = w.newPulledPrior()
	}
	w.pass, w.chunk = w.position(w.Round)
	last := param.RangeID(len(w.Plan.Ranges) - 1)
	err = front.DecodeAttachment(last, record.Fields{w.progress.fields(), w.prior.hessian, w.prior.totals})
	return w.stage == done, err
}

// Select finds the workers that have to solve for W: all in the first round of a pass, and later those that have moved.
// RoundBytes has counted their memory.
func (w *workers) Select(teams [][]trainer.Assignment) (bytes int64, err error) {
	w.unsolved = nil
	for _, a := range slices.Concat(teams...) {
		d, err := w.documentsOf(a)
		if err == nil && w.stage >= exact && len(d.exact) < len(d.vectors) {
			d.exact, err = allocate[float64](w.config, d, len(d.vectors), 8)
		}
		if err != nil {
			return 0, err
		}
		if w.chunk == 0 || d.solved != w.pass {
			d.solved, w.unsolved = -1, append(w.unsolved, d)
		}
	}
	return 0, nil
}

// Chunks returns the pulls of a scan of H, if a worker needs one. It goes backwards, so that h is left with the first
// chunk. In an update, worker 0 also needs H₀ beside each chunk of H, and then for the chunk that it pushes.
func (w *workers) Chunks(first trainer.Assignment) (pulls []trainer.Chunk, err error) {
	leads := first.Worker() == 0
	w.ranges = w.Plan.RangesFor(first.Worker())
	for chunk := w.ChunkCount - 1; chunk >= 0 && len(w.unsolved) > 0; chunk-- {
		pulls = w.appendPulls(pulls, w.h, chunk, pullH)
		if leads && w.updates() {
			pulls = w.appendPulls(pulls, w.prior.h, chunk, pullPrior)
		}
		pulls[len(pulls)-1].Then = func() { w.scan(chunk, leads) }
	}
	if leads && w.updates() && w.chunk > 0 {
		pulls = w.appendPulls(pulls, w.prior.h, w.chunk, pullPrior)
	}
	return pulls, nil
}

// appendPulls appends the pulls that fill the table of a chunk. what is pullH or pullPrior.
func (w *workers) appendPulls(pulls []trainer.Chunk, table []float32, chunk, what int) []trainer.Chunk {
	for _, id := range w.ranges {
		span := w.Plan.Ranges[id].Span
		if part := w.partOf(table, chunk, span); len(part) > 0 {
			offset := uint32(w.firstBlock(chunk, span) + what)
			pulls = append(pulls, trainer.Chunk{Range: id, Offsets: []uint32{offset}, Dst: part})
		}
	}
	return pulls
}

// scan adds the chunk in w.h to the sums over all terms. leads says that worker 0 is in the round.
func (w *workers) scan(chunk int, leads bool) {
	k, h := w.topics(), w.h[:w.keysBelow(chunk, w.Tail)]
	if chunk == w.ChunkCount-1 {
		w.gram, w.sizeOfH = make([]float64, k*k), linalg.Norms{}
		clear(w.prior.moved)
	}
	if w.stage >= exact {
		linalg.AddScaled(w.gram, nmf.ExactGram(h, k), 1)
	} else {
		nmf.AddGram(w.gram, h, k)
	}
	l1, l2 := w.penalties(w.pass)
	if leads && (l1 != 0 || l2 != 0) {
		w.sizeOfH.Add(h)
	}
	if leads && w.updates() {
		w.prior.addMoved(h, k)
	}
	if chunk == 0 {
		w.solver = topicmath.NewLeastSquares(w.gram, k, l2*float64(w.Plan.Train.Columns))
		return
	}
	parallel.Do(len(w.unsolved), math.MaxInt32, func(i int) { w.gather(w.unsolved[i], chunk) })
}

// gather adds the chunk in w.h to a worker's X·Hᵀ.
func (w *workers) gather(d *documents, chunk int) {
	k := w.topics()
	for i := 0; chunk == w.ChunkCount-1 && i < len(d.vectors)/topicmath.Padded(k); i++ {
		clear(vectorOf(d.vectors, i, k)) // one at a time, since a long clear cannot be preempted
		clear(vectorOf(d.exact, i, k))
	}
	var terms topicmath.Terms
	d.each(chunk, func(document int, row sparseRow) {
		terms.Set(row.index, row.values, k)
		terms.Prefetch(w.h, k, len(row.index))
		terms.Gather(vectorOf(d.vectors, document, k), w.h)
		if w.stage >= exact {
			linalg.AddRows(vectorOf(d.exact, document, k)[:k], row.index, row.values, w.h[:len(w.h)/k*k])
		}
	})
}
