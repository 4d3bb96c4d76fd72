// Package hals is the training method of model.kind nmf: alternating non-negative least squares, each
// solved by sweeps of coordinate descent (hierarchical alternating least squares; Cichocki and Phan, 2009).
//
// In each pass workers pull H, solve for their rows of W, and push XᵀW and WᵀW. From these sums each range updates its
// columns of H, and moves them on in the direction of their change (extrapolate.go). For n rows and m columns the objective is
//
//	½‖X - WH‖² + m·(l1·‖W‖₁ + l2/2·‖W‖²) + n·(l1·‖H‖₁ + l2/2·‖H‖²)
//
// A trainer holds H and XᵀW for one chunk of terms at a time (chunks.go), and a pass has a round for each chunk. In the
// first, the trainer scans all chunks of H, and its workers solve for W. In every round they push one chunk of XᵀW. The
// ranges change H only in the last, so a worker that has moved can find its W again, and no checkpoint needs it.
//
// Workers compute the loss as the difference between ½‖X‖² and what the topics explain. If these are nearly equal, as
// with a huge row or column, float32 cannot tell whether it still falls. The job then goes on in float64: see stage.
package hals

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/trainer"
)

// Method has the settings of a job.
type Method struct {
	ps.DenseMethod
	Job        *job.Job
	Tail       param.Key // the first parameter after the last term
	ChunkCount int       // the number of chunks of terms, which is that of the rounds of a pass
}

func (m Method) topics() int { return m.Job.Model.Topics }

// updates reports whether the job updates an earlier model, whose documents a prior then stands for.
func (m Method) updates() bool { return m.Job.Model.Init != "" }

// penalties returns the l1 and l2 of a pass. They are 0 in the first passes, which bring W and H to the same scale,
// since a penalty would shrink the random initial factors to 0.
func (m Method) penalties(pass int) (l1, l2 float64) {
	if m.balances(pass) {
		return 0, 0
	}
	return m.Job.Model.L1, m.Job.Model.L2
}

func (m Method) balances(pass int) bool {
	return m.Job.Model.Init == "" && pass < min(5, m.Job.Run.Epochs/2)
}

// sums are the float64s that follow XᵀW in a contribution.
type sums struct {
	gram    []float64 // WᵀW
	totals  []float64 // the column sums of W
	norms   []float64 // the squared norms of the rows of H; only worker 0 contributes them
	weight  float64   // the total sample weight
	loss    float64
	squares float64 // ½‖X‖², which is the loss without topics
	penalty float64 // the penalty of H per unit of sample weight; only from worker 0
	// In the stage exact, these are the weighted count of the nonzeros of X, and the sum of their binary exponents.
	nonzeros, exponents float64
}

func newSums(k int) sums {
	return sums{gram: make([]float64, k*k), totals: make([]float64, k), norms: make([]float64, k)}
}

func (s *sums) fields() record.Fields {
	return record.Fields{s.gram, s.totals, s.norms, &s.weight, &s.loss, &s.penalty, &s.squares, &s.nonzeros, &s.exponents}
}

// zeroSums returns the encoding of new sums.
func (m Method) zeroSums() []float32 { return new(newSums(m.topics())).fields().Append(nil) }

// progress is the solver's state other than H. It is the same on all ranges.
type progress struct {
	objective float64 // the objective measured in the last pass
	stage     stage
}

// stage says how the next pass computes. Checkpoints store its value.
type stage int

const (
	fast  stage = iota // by coordinate descent in float32
	done               // training has ended
	exact              // by nmf.ExactSolver in float64
	// The values after exact count the exact passes in a row that have hardly changed the objective. A single one may be
	// chance, since XᵀW is still rounded to float32.
	lastExact = exact + 2
)

func (p *progress) fields() record.Fields { return record.Fields{&p.objective, &p.stage} }

// Server returns the part of the method that runs on parameter servers, which is m itself for every range.
func (m Method) Server(param.Span) ps.Method { return m }

// Worker returns the part of the method that runs on a trainer.
func (m Method) Worker(h *trainer.Host) trainer.FullBatch {
	return &workers{Method: m, config: h.Config(), DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}}
}

// Bytes implements ps.FullBatch. A range has H, solver.spare, extrapolation.solved, and WᵀW in four forms. A prior adds
// float64s of both sizes.
func (m Method) Bytes(spec ps.Spec) int64 {
	if m.updates() {
		return 5*spec.FullBytes() + 5*m.gramBytes()
	}
	return 3*spec.FullBytes() + 4*m.gramBytes()
}

func (m Method) gramBytes() int64 { return 8 * int64(m.topics()*m.topics()) }

// Check implements ps.FullBatch.
func (m Method) Check(spec ps.Spec) error {
	if block := param.Key(blockTerms * m.topics()); spec.Span.Lo%block != 0 || spec.Span.Len()%m.topics() != 0 {
		return fmt.Errorf("parameters %v are not whole columns from a multiple of %d on", spec.Span, block)
	}
	return nil
}
