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
//
// The method finds the leading right singular vectors (the topics) of the data matrix A. It first iterates: each pass
// over the rows multiplies a few vectors by AᵀA, and their product extends an orthonormal basis. Its last passes
// measure the result: they multiply the Topics vectors that were found, to compute their singular values and residuals.
//
//   - The panel is the vectors that one pass multiplies. It has Block of them in the iteration, and up to Together in
//     the passes that measure. The basis has room for Basis vectors. All passes count towards the limit Passes.
//   - A vector has an element for each column of the data. Vectors stand side by side as the columns of a matrix, so a
//     row of the panel or the basis belongs to a column of the data.
//   - The model has stride() parameters for each column of the data: one for each topic, and with Center the column's
//     mean. A range holds some consecutive columns of the data, and their rows of the basis.

// ForJob returns the method with the settings of a job. keys is the number of parameters of the data's columns. The
// error is Invalid.
func ForJob(j *job.Job, keys param.Key) (*Lanczos, error) {
	m := &j.Model
	// cut is the round of run.cut, which repeats where a time limit once ended the job, or 0. Panel is model.block,
	// rounded up to a multiple of 16, and MeasuredTogether is 64.
	_, cut := j.CutOfFit()
	l, err := New(Lanczos{Topics: m.Topics, Block: m.Panel(), Tolerance: m.Tolerance, Passes: m.Passes,
		Together: job.MeasuredTogether, Seed: j.Run.Seed, Center: m.Center, Update: m.Init != "", Cut: cut})
	if err == nil && l.measuresByBlock(j, keys) {
		l.Together = min(l.Together, l.Block)
	}
	return l, err
}

// measuresByBlock reports whether the passes that measure take only Block vectors each. With many columns of data, a
// wider panel would decide the memory of a trainer. It would also save no work, since a worker multiplies such a panel
// in stripes of a few vectors, and reads its rows again for each. But the further passes count towards model.passes, so
// they must leave enough for the iteration.
func (l *Lanczos) measuresByBlock(j *job.Job, keys param.Key) bool {
	// With more columns than this, a panel of 64 vectors has over 32 MiB, of which a trainer holds several copies.
	const manyColumns = 1 << 17
	// left is the passes that the iteration would keep. They must be amplePasses = 30 + 2·Basis/Block, which is 30
	// more than it takes to fill the basis twice, and clearly more than it takes on text. A huge model, of over
	// MaxDenseKeys (2²⁸) parameters, settles for PassesToVectors, the fewest that give a vector for each topic.
	left := l.Passes - (l.Topics+l.Block-1)/l.Block
	affordable := left >= l.amplePasses() || keys > plan.MaxDenseKeys && left >= j.Model.PassesToVectors()
	// HasUndividedPasses marks a job from an older release, which must keep its wide panel to give the same model.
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

// Pulled returns the number of floats that a pull gets for each parameter that it lists. It is 1, although workers list
// none: they get the panel as an attachment, which is data that a range adds to its response.
func (l *Lanczos) Pulled() int { return 1 }

// Check implements ps.FullBatch. A range must have all parameters of each of its columns of the data. It must also
// begin at a multiple of leafRows (256) columns: sums over the rows of the basis add groups (leaves) of so many in a
// fixed order, and a divided leaf would make their rounding depend on the ranges.
func (l *Lanczos) Check(spec ps.Spec) error {
	if leaf := param.Key(leafRows * l.stride()); spec.Span.Lo%leaf != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, leaf)
	}
	if spec.Span.Len()%l.stride() != 0 {
		return fmt.Errorf("parameters %v do not form whole columns of %d topics", spec.Span, l.Topics)
	}
	return nil
}

// widestPanel returns the most vectors that a panel has, in the iteration or in the passes that measure.
func (l *Lanczos) widestPanel() int { return max(l.Block, min(l.Together, l.Topics)) }

// Bytes implements ps.FullBatch, and estimates the memory of a range. FullBytes covers its rows of the basis and of the
// product (see Slots). For each of these rows it also has float32s for the panels of two versions, and for the extra
// vectors by which slow convergence may enlarge the basis.
func (l *Lanczos) Bytes(spec ps.Spec) int64 {
	// Penalized is the number of parameters that belong to columns of the data, in all ranges together. The number of
	// extra vectors is that of the last pass, when it is largest. It is 0 before the pass amplePasses, and from then
	// on as many whole Blocks as fit within 512 vectors and 32 MiB.
	extra := l.extraColumns(l.Passes, shape{columns: max(1, int64(spec.Penalized)/int64(l.stride()))})
	bytes := spec.FullBytes() + 4*int64(spec.Span.Len()/l.stride()*(2*l.widestPanel()+extra))
	if spec.Span.Lo > 0 {
		return bytes
	}
	// The first range also stores two float64 matrices for worker 0, with a row for each vector of the basis V. T =
	// VᵀAᵀAV is square, and H, the coefficients of a product along V, has Block columns.
	return bytes + 8*int64((l.Basis+extra)*(l.Basis+extra+l.Block))
}
