package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
	"parley/ps"
)

// The simulated stream has one partition. Its rows are all there at once with run.until now, and otherwise arrive one
// by one. A worker pushes the checksum of its rows as their loss, so each range can show which rows it has counted.
const (
	streamRows, segmentRows = 1600, 700 // a segment has several steps
	rowEvery                = 4 * time.Millisecond
	partition               = "0"
)

func rowChecksum(offset int64) float64 { return float64(hash(uint64(offset)) % (1 << 24)) }

func positionAt(offset int64) *segment.Position {
	return &segment.Position{Offsets: map[string]segment.Offset{partition: {At: offset}}}
}

// cut returns the segment that follows an offset.
func (w *World) cut(number, from int64) streamjob.Report {
	r := streamjob.Report{Entry: &streamjob.Entry{Number: number}}
	end := int64(streamRows)
	if w.config.Job.Run.Until == job.UntilNow {
		r.Origin.End = positionAt(end)
	} else {
		end = min(end, max(from, int64(w.Now()/rowEvery)))
	}
	to, e := min(end, from+segmentRows), r.Entry
	e.Segment = segment.Segment{Lag: segment.Lag{Behind: end - to, Unit: "messages"}, Last: r.Origin.End != nil && to == end}
	if to > from {
		e.Rows = to - from
		e.Digest = fmt.Sprint(from, to)
		e.Segment.Ranges = []segment.Range{{Partition: partition, From: segment.Offset{At: from}, To: segment.Offset{At: to}}}
	}
	return r
}

// streamStep is the step that a trainer was last told of.
type streamStep struct {
	first   param.Round
	batch   int
	offsets [][]int64 // by worker, the offsets of its rows
}

func newStreamStep(p *plan.Plan, o *streamjob.Step) *streamStep {
	made, places := p.ForStep(o.Step)
	s := &streamStep{first: o.Round, batch: made.Job.Run.Batch, offsets: make([][]int64, p.Job.Run.Workers)}
	for worker := range s.offsets {
		for _, id := range made.ShardsOf(param.Worker(worker)) {
			for row := range places[id].Rows {
				s.offsets[worker] = append(s.offsets[worker], o.Entry.Segment.Ranges[0].From.At+places[id].FirstRow+row)
			}
		}
	}
	return s
}

// batchOf returns the size and the checksum of a worker's batch.
func (s *streamStep) batchOf(worker param.Worker, round param.Round) (rows int64, checksum float64) {
	all := s.offsets[worker]
	from := min(len(all), int(round-s.first)*s.batch)
	for _, offset := range all[from:min(len(all), from+s.batch)] {
		rows++
		checksum += rowChecksum(offset)
	}
	return rows, checksum
}

func (t *trainerNode) streamOrder(o *streamjob.Order) {
	w := t.world
	respond := func(r streamjob.Report) {
		r.Ticket = o.Ticket
		response := coordinator.StreamResponse{Report: r}
		if !o.Test && w.Mishap(w.config.SourceErrors, "errors of the source") {
			response.Report = streamjob.Report{Ticket: o.Ticket, Unit: r.Unit}
			response.Err = param.Errorf(param.Retryable, "the broker is unavailable")
		}
		t.later(w.config.Delay, func() { t.tell(response) })
	}
	switch {
	case o.Fit != nil:
		r := w.cut(0, 0)
		r.Origin.Start, r.Origin.Head = positionAt(0), &r.Entry.Segment
		if r.Entry.Rows >= max(1, o.Fit.MinRows) {
			r.Manifest = w.config.Manifest
		}
		respond(r)
	case t.routes == nil:
		panic("an order for a trainer that has not opened the stream")
	case o.Cut != nil:
		respond(w.cut(o.Cut.Number, o.Cut.From.Offsets[partition].At))
	case o.Step != nil:
		t.step = newStreamStep(w.planned, o.Step)
	case o.Test:
		respond(streamjob.Report{Scored: streamjob.Scored{Summary: streamjob.NewSummary()}})
	}
	for _, u := range o.Score {
		respond(streamjob.Report{Unit: &u, Scored: streamjob.Scored{Rows: int64(len(t.step.offsets[u.Number]))}})
	}
}

// stagedModel is what a server has read of all ranges for a publication.
type stagedModel struct {
	weights []float32
	totals  []ps.LossTally
}

func (s *serverNode) publish(order coordinator.Order) {
	w := s.world
	o := order.Stream
	s.publishing = o
	s.later(3*w.config.Delay, func() {
		if s.publishing != o { // a later order has canceled it
			return
		}
		r := coordinator.StreamResponse{Report: streamjob.Report{Ticket: o.Ticket}}
		if o.Stage {
			s.staged, r.Err = w.stage(order.Message.GetStream().Save.Ranges)
		} else {
			r.Version, r.Err = w.install(s.staged, order.Result)
		}
		s.tell(r)
	})
}

func (w *World) stage(servers []string) (m stagedModel, err error) {
	for id, name := range servers {
		s := w.servers[param.NodeID(name)]
		r := s.ranges[param.RangeID(id)]
		if !s.alive || r == nil {
			return m, param.Errorf(param.Retryable, "range %d is not on %s", id, name)
		}
		m.weights = r.Weights(m.weights)
		m.totals = append(m.totals, r.Total())
	}
	return m, nil
}

// install checks that each range of a model has the rows that its report claims, and publishes it.
func (w *World) install(m stagedModel, r *coordinator.Result) (version int, err error) {
	var checksum float64
	for offset := range r.Rows {
		checksum += rowChecksum(offset)
	}
	// The checksum is known only for whole segments, since a segment's rows are learned in shuffled order.
	whole := r.Stream.Offsets[partition] == r.Rows
	for id, total := range m.totals {
		if total.Rows != r.Rows || total != m.totals[0] || whole && total.Loss != checksum {
			panic(fmt.Sprintf("range %d is published with %+v instead of %d rows with the checksum %v", id, total, r.Rows, checksum))
		}
	}
	if err := w.storageError(); err != nil {
		return 0, err
	}
	if whole && r.Rows == streamRows {
		w.result = m.weights
	}
	v := r.Stream.Newest()
	v.Version = len(w.storage.versions) + 1
	w.storage.versions = append(slices.Clip(w.storage.versions), v)
	return v.Version, nil
}
