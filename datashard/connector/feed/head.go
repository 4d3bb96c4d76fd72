package feed

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/datashard/format/avro"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

// HeadRows bounds the rows of the head. It is the size of the sample that other jobs are standardized by.
const HeadRows = 1 << 17

// Head fits the job's features to the head of the stream: its first rows, which Head cuts unless the order already
// names their segments. It calls sample with a loader of these rows, to complete the manifest. The report has no
// manifest if the head has too few rows.
func (f *Feed) Head(ctx context.Context, j *job.Job, hooks kind.Hooks, order *streamjob.FitHead,
	sample func(*datashard.Loader, *plan.Manifest) error) (r streamjob.Report, err error) {
	if r.Origin, err = f.origin(ctx, j, order.Origin); err != nil {
		return streamjob.Report{}, err
	}
	data := new(stream.Data)
	defer data.Close() // read only
	h := headFit{ctx: ctx, feed: f, data: data, source: lenient(sourceOf(j.Data.Train, j, true)), layout: firstLayout(j)}
	defer h.close()
	err = h.gather(&r)
	if err != nil || r.Entry.Rows == 0 {
		return r, err
	}
	if last := r.Entry.Segment; r.Entry.Rows < order.MinRows && (last.Empty() || last.Lag.CaughtUp()) {
		return r, nil
	}
	err = h.settleLayout(j, r.Origin)
	if err != nil {
		return r, err
	}
	m, err := h.fitWithoutOutliers(j, hooks, r.Origin)
	if err == nil {
		m.Layout = h.layout
		// Other streams then skip the search for the encodings of Kafka Connect.
		m.Layout.Connect = h.layout.Connect && h.connect
		err = sample(h.loader, m)
	}
	if err != nil {
		return r, data.Explain(err)
	}
	for i, w := range m.Warnings {
		m.Warnings[i].Message = data.Translate(w.Message)
	}
	m.Warnings = slices.Concat(m.Warnings, data.Warnings, emptyColumns(m, &h.source.Spec))
	r.Manifest = m
	return r, nil
}

// emptyColumns warns of the columns that get no feature because the head has no value of theirs.
func emptyColumns(m *plan.Manifest, spec *fitting.Spec) []param.Warning {
	var names []string
	isMetadata := eventMetadata(m.Names)
	for _, text := range m.Decisions {
		var d coltype.Decision
		if json.Unmarshal(text, &d) == nil && d.As == cell.AsIgnored && d.Rows > 0 && d.Missing == d.Rows && spec.Automatic() && spec.Read[d.Column] == cell.Undecided && !isMetadata(d.Column) {
			names = append(names, d.Column)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("stream_empty_columns", "these columns have no values in the head of the stream, so the model will never use them: %s: give their types, as in data.read={%s: number}, and train with --force",
		strings.Join(names[:min(len(names), 20)], ", "), names[0])}
}

// origin fills in the start and the end, unless they are known.
func (f *Feed) origin(ctx context.Context, j *job.Job, o streamjob.Origin) (_ streamjob.Origin, err error) {
	if o.End, err = f.end(ctx, j, o.End); err != nil {
		return o, err
	}
	if o.Start == nil {
		wanted, _ := j.Data.Train.Start.Parse() // the job is valid
		start, err := f.source.Seek(ctx, wanted)
		o.Start = &start
		return o, err
	}
	return o, nil
}

// lenient allows any number of bad rows. They are counted when they are scored.
func lenient(s datashard.Source) datashard.Source {
	var q job.Quality
	if s.Spec.Quality != nil {
		q = *s.Spec.Quality
	}
	q.MaxBadRows, s.Spec.Quality = 1<<40, &q
	return s
}

// headFit is the state of one call of Feed.Head.
type headFit struct {
	ctx     context.Context
	feed    *Feed
	data    *stream.Data
	source  datashard.Source
	scanner *datashard.Scanner // of the last call of list
	loader  *datashard.Loader  // of the last call of describe
	layout  segment.Layout
	schemas []*avro.Schema // of the messages
	connect bool           // as in stream.Data
}

func (h *headFit) close() {
	if h.scanner != nil {
		_ = h.scanner.Close() // temporary files of our own
		h.scanner, h.loader = nil, nil
	}
}

func (h *headFit) list(data *stream.Data, s datashard.Source) (err error) {
	h.close()
	options := h.feed.options
	options.CacheBytes = 0 // the sample reads the rows again
	h.scanner, err = data.Start(h.ctx, s, options)
	return err
}

// count returns the number of rows. It does not look at the job's columns, which the first few rows may lack.
func (h *headFit) count(data *stream.Data) (int64, error) {
	defer h.close()
	s := h.source
	s.Like = new(plan.Manifest)
	var scan *datashard.ScanResult
	err := h.list(data, s)
	if err == nil {
		scan, err = h.scanner.Scan(h.ctx)
	}
	switch {
	case errors.Is(err, datashard.ErrNoRows):
		return 0, nil
	case err != nil:
		return 0, err
	}
	return scan.Manifest.Rows, nil
}

func (h *headFit) describe(s datashard.Source) (*plan.Manifest, error) {
	if err := h.list(h.data, s); err != nil {
		return nil, err
	}
	loader, err := h.scanner.Describe(h.ctx)
	if err != nil {
		return nil, err
	}
	h.loader = loader
	own := *loader.Manifest()
	own.Warnings, own.Table = slices.Clone(own.Warnings), nil // the job is not pinned to a version of a table
	return &own, nil
}

// fit returns the manifest of the head. If feature hashing is on only by default, and no feature can meet unseen values
// later, it fits again without hashing.
func (h *headFit) fit(j *job.Job) (*plan.Manifest, error) {
	m, err := h.describe(h.source)
	if err != nil || !j.AutoHash || m.Sparse || h.loader.Transform().HasOpenValues() {
		return m, err
	}
	plain := h.source
	plain.Spec.Hash = nil
	return h.describe(plain)
}
