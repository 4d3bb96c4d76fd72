package coordinator

import (
	"encoding/json"
	"fmt"
	"strings"

	"parley/internal/artifact"
	"parley/internal/param"
)

// streamStatus returns the state of a stream job.
func (m *Machine) streamStatus() *artifact.Stream {
	s, p, c := m.stream, &m.stream.publish, &m.stream.source
	x := &artifact.Stream{Began: s.Lineage, Rows: s.at.Total.Rows, NewRows: max(0, s.at.Total.Rows-s.Continued), Segments: s.at.Segment, Lag: c.lag.Behind, LagUnit: c.lag.Unit,
		Version: p.version, PublishedRows: p.rowsOut, Published: p.at, Withheld: p.withheld, Refusal: p.refusal, Windows: s.at.Windows, Quarantine: s.quarantine}
	if x.Windows == nil {
		x.Windows = []artifact.StreamWindow{}
	}
	for _, e := range s.pending() {
		x.Pending += e.Rows
	}
	x.Pending = max(0, x.Pending-s.at.Begun)
	if x.Offsets = map[string]int64{}; p.test != nil {
		x.Test = p.test.Metrics()
	}
	for partition, offset := range s.at.Position.Offsets {
		x.Offsets[partition] = offset.At
	}
	if c.err != nil {
		x.Unavailable = c.err.Error()
	} else if len(c.lag.Unavailable) > 0 {
		x.Unavailable = "these partitions are unavailable: " + strings.Join(c.lag.Unavailable, ", ")
	}
	return x
}

// StreamDetails returns Status.Stream with all that it leaves out, as long as the job runs.
func (m *Machine) StreamDetails() json.RawMessage {
	if m.stream == nil {
		return m.Status(m.now).Stream
	}
	text, _ := json.Marshal(m.streamStatus()) // metrics write NaN as null, and a PSI is finite
	return text
}

// addStreamStatus replaces what a status says of epochs and rounds, of which a stream job has no fixed number.
func (m *Machine) addStreamStatus(x *Status) {
	s := m.stream
	if s == nil {
		return
	}
	brief := m.streamStatus()
	brief.Windows, brief.Offsets, brief.Quarantine = brief.Windows[max(0, len(brief.Windows)-1):], nil, nil
	x.Stream, _ = json.Marshal(brief) // as in StreamDetails
	x.Rounds, x.Epoch, x.Epochs, x.Quarantined = 0, 0, 0, s.at.Total.Bad
	x.Rows, x.Version, x.Loss = s.at.Total.Rows, param.Version(s.at.Round), 0
	if recent := s.at.recent(); s.at.Open.Rows >= minGateRows || recent.Rows == 0 && s.at.Open.Rows > 0 {
		x.Loss = s.at.Open.Summary.MeanLoss()
	} else {
		x.Loss = recent.MeanLoss()
	}
	switch p := &s.publish; {
	case x.Warning != "" || m.over():
	case p.failed != "":
		x.Warning = "the last publication failed: " + p.failed
	case brief.Unavailable != "":
		x.Warning = "the stream cannot be read: " + brief.Unavailable
	case p.refusal != "":
		x.Warning = "the last model was not published: " + p.refusal
	}
}

// addStreamResult replaces what a result says of the head of the stream by what it says of all rows.
func (m *Machine) addStreamResult(r *Result) {
	s := m.stream
	r.Stream, r.Epochs, r.Quarantined, r.Unknown = m.streamStatus(), 1, s.at.Total.Bad, s.at.Total.Unknown
	r.Rows, r.Rounds, r.DataSHA256 = s.at.Total.Rows, s.at.Round, s.at.Hash
	r.Trained = float64(r.Stream.NewRows) / float64(max(1, r.Rows))
	if m.phase == Training {
		r.TrainTime, r.Total = elapsed(m.times[Training], m.now), elapsed(m.times[Waiting], m.now)
	}
	r.Warnings = append(r.Warnings, m.streamWarnings()...)
}

func (m *Machine) streamWarnings() (all []param.Warning) {
	s := m.stream
	if total := s.at.Total; total.Bad > 0 {
		example := ""
		if n := len(s.quarantine); n > 0 {
			example = fmt.Sprintf(", the last one %s", describeBadRow(s.quarantine[n-1]))
		}
		all = append(all, param.Warningf("stream_bad_rows", "%d of %d rows of the stream were quarantined%s", total.Bad, total.Rows+total.Bad, example))
	}
	if n := s.at.Total.Unknown; n > 0 {
		all = append(all, param.Warningf("stream_unknown_features", "%d values of the stream were ignored, because their feature ids are larger than any in its head: set data.hash, and start from scratch", n))
	}
	if n := s.at.Skipped; n > 0 {
		all = append(all, param.Warningf("stream_gaps", "the source had deleted rows before they were read, in %d places: run the job more often, or keep the rows longer", n))
	}
	if s.publish.refusal != "" {
		all = append(all, param.Warningf("requirement_not_met", "the model is published because the job has reached its end, but it fails run.publish.require: %s", s.publish.refusal))
	}
	return all
}
