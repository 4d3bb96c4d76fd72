package lanczos

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/ps"
	"parley/trainer"
)

// This file connects Lanczos to the rest of Parley. Package method calls ForJob, and node/agent then takes the two
// halves of the method from Server and Worker. The servers call Check and Bytes before they create a range.

// ForJob returns the method with the settings of a job whose columns have so many parameters. The error is Invalid.
func ForJob(j *job.Job, keys param.Key) (*Lanczos, error) {
	m := &j.Model
	_, cut := j.CutOfFit()
	l, err := New(Lanczos{Topics: m.Topics, Block: m.Panel(), Tolerance: m.Tolerance, Passes: m.Passes,
		Together: job.MeasuredTogether, Seed: j.Run.Seed, Center: m.Center, Update: m.Init != "", Cut: cut})
	if err == nil && l.measuresByBlock(j, keys) {
		l.Together = min(l.Together, l.Block)
	}
	return l, err
}

// measuresByBlock reports whether the last passes take only one block of vectors each. With many columns a wider panel
// would decide the memory of a trainer, and save no work, since it is multiplied in stripes. But the further passes
// count towards model.passes, so they must leave the iteration ample ones, or in a huge model at least enough for a
// result.
func (l *Lanczos) measuresByBlock(j *job.Job, keys param.Key) bool {
	// With more columns than this, a panel of 64 vectors has over 32 MiB, of which a trainer holds several copies.
	const manyColumns = 1 << 17
	left := l.Passes - (l.Topics+l.Block-1)/l.Block
	affordable := left >= l.amplePasses() || keys > plan.MaxDenseKeys && left >= j.Model.PassesToVectors()
	return affordable && int(keys)/l.stride() > manyColumns && !j.Run.HasUndividedPasses()
}

// Server returns the part of the method that runs on parameter servers, which is l itself for every range.
func (l *Lanczos) Server(param.Span) ps.Method { return l }

// Worker returns the part of the method that runs on a trainer.
func (l *Lanczos) Worker(h *trainer.Host) trainer.FullBatch {
	p := &hostWorkers{DenseWorkers: trainer.DenseWorkers{Plan: h.Plan()}, host: h, solver: l}
	if l.Center {
		p.mean = make([]float64, p.rows())
	}
	return p
}

// Pulled returns 1, although workers pull no parameters: they get the panels as attachments.
func (l *Lanczos) Pulled() int { return 1 }

// Check implements ps.FullBatch. A range must have whole rows, and begin at a leaf (see leafRows).
func (l *Lanczos) Check(spec ps.Spec) error {
	if leaf := param.Key(leafRows * l.stride()); spec.Span.Lo%leaf != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, leaf)
	}
	if spec.Span.Len()%l.stride() != 0 {
		return fmt.Errorf("parameters %v do not form whole columns of %d topics", spec.Span, l.Topics)
	}
	return nil
}

// widestPanel returns the most columns that a panel has in any stage.
func (l *Lanczos) widestPanel() int { return max(l.Block, min(l.Together, l.Topics)) }

// Bytes implements ps.FullBatch. Beside its slots, a range has the panels of two versions, and the columns by which
// slow convergence may enlarge its basis.
func (l *Lanczos) Bytes(spec ps.Spec) int64 {
	extra := l.extraColumns(l.Passes, shape{columns: max(1, int64(spec.Penalized)/int64(l.stride()))})
	bytes := spec.FullBytes() + 4*int64(spec.Span.Len()/l.stride()*(2*l.widestPanel()+extra))
	if spec.Span.Lo > 0 {
		return bytes
	}
	// The first range also has the matrices T and H of workerState.
	return bytes + 8*int64((l.Basis+extra)*(l.Basis+extra+l.Block))
}
