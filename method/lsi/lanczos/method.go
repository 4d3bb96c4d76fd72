// Package lanczos is the training method of model.kind lsi: a truncated singular value decomposition by block Lanczos
// (docs/adr/0017-block-lanczos.md).
//
// Lanczos has the settings and the small dense algebra, and its comment explains the algorithm and its notation. Each
// parameter range holds some rows of the basis (rangeState, a ps.State). Workers multiply a panel, which is a block of
// vectors, by AᵀA of their rows, and worker 0 decides what the ranges do next (hostWorkers, a trainer.FullBatch).
package lanczos

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/param"
	"parley/ps"
	"parley/trainer"
)

// ForJob returns the method with the settings of a job. The error is Invalid.
func ForJob(j *job.Job) (*Lanczos, error) {
	m := &j.Model
	_, cut := j.CutOfFit()
	return New(Lanczos{Topics: m.Topics, Block: m.Panel(), Tolerance: m.Tolerance, Passes: m.Passes,
		Together: job.MeasuredTogether, Seed: j.Run.Seed, Center: m.Center, Update: m.Init != "", Cut: cut})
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

// Check implements ps.FullBatch.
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

// Bytes implements ps.FullBatch. Beside its slots, a range has the panels of two versions.
func (l *Lanczos) Bytes(spec ps.Spec) int64 {
	bytes := spec.FullBytes() + 2*4*int64(spec.Span.Len()/l.stride()*l.widestPanel())
	if spec.Span.Lo > 0 {
		return bytes
	}
	// The first range also has the matrices T and H of workerState.
	return bytes + 8*int64(l.Basis*(l.Basis+l.Block))
}
