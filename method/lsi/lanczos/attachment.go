package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has what a range sends to the workers: the attachment to a pull, with the panel to multiply and with what
// worker 0 needs for its decision. server.go explains the notation, and rangeState has the layout.

// panelAttachment is the response to pulls of one version.
type panelAttachment struct {
	// head has the position and, in phase 0, the mean.
	head []float32
	// panel has the range's rows of the panel in phase 0. It may alias the basis, whose block stays intact for one more
	// version.
	panel []float32
	// sums has the partial sums and the workerState, which only worker 0 gets.
	sums []float32
}

// attachment returns the attachment of the current version. It reuses the memory of sums.
func (t *rangeState) attachment(sums []float32) (attachment panelAttachment) {
	attachment.head = t.position.fields().Append(nil)
	if t.stage == stageDone {
		return attachment
	}
	if t.phase() == 0 {
		attachment.head = linalg.AppendWords(attachment.head, t.mean)
		attachment.panel = t.panel()
	}
	// sumCount is the number of sums over all ranges, such as dot products of columns, that this round needs. The range
	// attaches its share of them for worker 0.
	if t.method.sumCount(t.position, t.phase()) > 0 {
		parts := t.partialSums(attachment.panel)
		attachment.sums = record.Fields{new(len(parts)), parts}.Append(sums[:0])
		if t.isFirst && t.phase() > 0 {
			attachment.sums = t.forWorker0().Append(attachment.sums)
		}
	}
	return attachment
}

// panel returns what workers multiply in this epoch.
func (t *rangeState) panel() []float32 {
	switch {
	case t.stage == stageMean:
		return nil
	case t.stage == stageMeasure:
		return t.nextVectors()
	case t.m == 0:
		return t.initialPanel()
	}
	return t.block(t.m/t.method.Block-1, 0, t.rows)
}

// nextVectors returns the columns of X that are multiplied next.
func (t *rangeState) nextVectors() []float32 {
	k := t.method.Topics
	n := t.method.panelWidth(t.position)
	panel := make([]float32, 0, t.rows*n)
	for row := range t.rows {
		panel = append(panel, t.vectors[row*k+t.near:][:n]...)
	}
	return panel
}

// forWorker0 returns the part of the workerState that worker 0 needs in this round.
func (t *rangeState) forWorker0() record.Fields {
	s := &t.solverState
	n := t.capacity()
	s.largest = 0
	s.vectors = t.locked
	for i := t.locked; i < t.m; i++ {
		// An empty column has 0 on the diagonal of T.
		if x := s.t[i*n+i]; x > 0 {
			s.largest = max(s.largest, x)
			s.vectors++
		}
	}
	fields := s.sent(t.position, t.phase())
	epoch := int(t.version) / PhaseRounds
	// A convergence check needs the eigenvectors of T. It is due as scheduled, and at the latest when V is full.
	if t.stage == stageIterate && t.phase() == 2 && t.method.checkIsDue(t.position, epoch, &s.control) {
		for i := range t.m {
			fields = append(fields, s.t[i*n:][:t.m])
		}
	}
	return fields
}

// sent returns the fields that worker 0 pulls in a phase. When convergence is checked, T follows them.
func (s *workerState) sent(p position, phase int) record.Fields {
	if p.stage == stageIterate && phase == 2 {
		return record.Fields{s.fields(), &s.largest, &s.vectors, s.empty, s.r, s.h[:p.m*len(s.empty)]}
	}
	return record.Fields{s.fields(), &s.smallness}
}

// Attachment implements ps.State. It returns the pieces of the response to a worker's pull, for the current or the
// previous version.
func (t *rangeState) Attachment(w param.Worker, previous bool) [][]float32 {
	attachment := t.attachments[0]
	if previous {
		attachment = t.attachments[1]
	}
	if w == 0 {
		return [][]float32{attachment.head, attachment.panel, attachment.sums}
	}
	return [][]float32{attachment.head, attachment.panel}
}
