package comparison

import (
	"maps"
	"slices"
	"time"

	"parley/internal/artifact"
)

// History is what a job's events tell: when it ran, how it ended, and its curves. The zero value is empty.
type History struct {
	Start time.Time // of the first event
	// Began is when the job last scanned its data or resumed. The coordinator and the output directory have the
	// same time, to the nanosecond, so it identifies a run.
	Began   time.Time
	End     time.Time // zero while the job runs, and if its process was killed
	Outcome Outcome
	Cause   string // why the job has failed or was stopped
	Curves  map[CurveID][]Point
}

// Outcome is how a job has ended.
type Outcome int

// The outcomes.
const (
	Unfinished Outcome = iota
	Done
	Failed
	Stopped
)

// CurveID names a curve. Set is "" for the loss of each epoch, a set of rows for the evaluations of run.stop, or
// Window.
type CurveID struct{ Set, Metric string }

// Window is the Set of a stream's progressive validation.
const Window = "window"

// Point is a value of a curve. Step is the epoch, or in a Window the number of rows so far.
type Point struct {
	Step  int64
	Value float64
	Time  time.Time
}

// Add takes the next event. The log of a resumed job has the events of several jobs: the history is that of the
// last one, with the earlier points that it has not replaced.
func (h *History) Add(e artifact.Event) {
	if e.Kind == artifact.EventOutput { // it follows the end
		return
	}
	if h.Start.IsZero() || !h.End.IsZero() {
		*h = History{Start: e.Time, Curves: h.Curves}
	}
	switch e.Kind {
	case artifact.EventProfile, artifact.EventResume:
		h.Began = e.Time
	case artifact.EventEpoch, artifact.EventEvaluation:
		if e.Epoch != nil && e.OfEpoch() { // the final evaluation is in the report
			h.extend(e.Set, int64(*e.Epoch), e.Time, e.Metrics)
		}
	case artifact.EventEnd:
		h.End, h.Outcome, h.Cause = e.Time, Failed, e.Message
		if e.Code == artifact.CodeDone {
			h.Outcome, h.Cause = Done, ""
		} else if e.Code == artifact.CodeStopped {
			h.Outcome = Stopped
		}
	}
}

// AddWindows takes the latest windows of a stream, in place of the earlier ones. s may be nil.
func (h *History) AddWindows(s *artifact.Stream) {
	if s == nil {
		return
	}
	maps.DeleteFunc(h.Curves, func(id CurveID, _ []Point) bool { return id.Set == Window })
	for _, w := range s.Windows {
		h.extend(Window, w.FirstRow+w.Rows, w.End, w.Metrics)
	}
}

// extend adds a point at step to the curve of each metric. It replaces any points at that step or later.
func (h *History) extend(set string, step int64, at time.Time, metrics artifact.MetricValues) {
	if h.Curves == nil {
		h.Curves = map[CurveID][]Point{}
	}
	for name, value := range metrics {
		if name == "rows" || name == "fold" {
			continue
		}
		if name == "loss" && metrics["fold"] > 0 { // the loss of a cross-validation fold
			name = "search_loss"
		}
		id := CurveID{set, name}
		points := h.Curves[id]
		kept, _ := slices.BinarySearchFunc(points, step, func(p Point, step int64) int { return int(p.Step - step) })
		h.Curves[id] = append(points[:kept], Point{step, value, at})
	}
}
