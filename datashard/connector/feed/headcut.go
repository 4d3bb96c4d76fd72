package feed

import (
	"parley/datashard/connector/stream"
	"parley/internal/stream/streamjob"
)

// A segment may have few rows or none: in a compacted topic, in a closed shard, or because of a condition. The head
// therefore consists of as many segments as it takes.
const (
	// The head is complete when it has half of HeadRows, or at least minHeadRows rows and enoughHeadBytes bytes.
	minHeadRows, enoughHeadBytes = 1000, 16 << 20
	// The head also ends when its messages take maxHeadMemory bytes of memory, or it has maxHeadFiles open files.
	maxHeadMemory, maxHeadFiles = 128 << 20, 512
)

// gather reads the segments of the head that r.Origin lists, or cuts new ones if it lists none. It sets r.Entry to the
// total row counts and the last segment.
func (h *headFit) gather(r *streamjob.Report) error {
	o := &r.Origin
	r.Entry = new(streamjob.Entry)
	if o.Head == nil {
		return h.cut(r)
	}
	for _, s := range append([]stream.Segment{*o.Head}, o.HeadRest...) {
		if _, err := h.add(r, s); err != nil {
			return err
		}
	}
	return nil
}

// cut cuts segments until the head is complete or the stream has no more. It records those that have rows in r.Origin.
func (h *headFit) cut(r *streamjob.Report) error {
	o := &r.Origin
	o.HeadRest = nil
	for at := *o.Start; !h.complete(r.Entry); {
		s, err := h.feed.cut(h.ctx, at, o.End, stream.Limit{Rows: HeadRows - r.Entry.Rows})
		if err != nil {
			return err
		}
		rows, err := h.add(r, s)
		switch {
		case err != nil:
			return err
		case rows > 0 && o.Head == nil:
			o.Head = &s
		case rows > 0:
			o.HeadRest = append(o.HeadRest, s)
		}
		if s.Last || s.Empty() && !s.Searching || o.End == nil && s.Lag.Behind == 0 {
			return nil
		}
		if !s.Empty() {
			at = at.After(s)
		}
	}
	return nil
}

func (h *headFit) complete(e *streamjob.Entry) bool {
	size := h.data.Size()
	enough := e.Rows+e.Rejected >= HeadRows/2 || e.Rows >= minHeadRows && size.Bytes >= enoughHeadBytes
	return enough || size.Memory >= maxHeadMemory || size.Files >= maxHeadFiles
}

// add reads a segment, and keeps it if it has rows.
func (h *headFit) add(r *streamjob.Report, s stream.Segment) (rows int64, err error) {
	r.Entry.Segment = s
	s.Layout = h.layout
	data, err := h.feed.source.Read(h.ctx, s)
	if err != nil {
		return 0, err
	}
	r.Entry.Rejected += int64(len(data.Rejected))
	if r.Bad == nil {
		r.Bad = rejectedRows(data.Rejected)
	}
	if !data.Empty() {
		rows, err = h.count(data)
	}
	if rows == 0 {
		_ = data.Close() // read only
		return 0, data.Explain(err)
	}
	r.Entry.Rows += rows
	h.connect = h.connect || data.Connect
	h.schemas = append(h.schemas, data.Schemas...)
	h.data.Append(data)
	return rows, nil
}
