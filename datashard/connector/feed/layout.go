package feed

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"parley/datashard/connector/stream"
	"parley/datashard/format/avro"
	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/stream/segment"
	"parley/internal/stream/streamjob"
)

// cut cuts a segment, and marks it to be decoded by the current rules, which use the stream's Layout.
func (f *Feed) cut(ctx context.Context, from stream.Position, until *stream.Position, limit stream.Limit) (stream.Segment, error) {
	s, err := f.source.Cut(ctx, from, until, limit)
	s.Rules = 1
	return s, err
}

// firstLayout returns the layout for the first read of the head. It turns off the handling of Kafka Connect, which
// drops delete events, if the label is metadata of a change event, such as op: that job needs all events.
func firstLayout(j *job.Job) segment.Layout {
	label := strings.TrimPrefix(labelOf(j), "payload.")
	return segment.Layout{Connect: label != "op" && !strings.HasPrefix(label, "__") && !strings.HasPrefix(label, "before.")}
}

func labelOf(j *job.Job) string {
	if j.Data.Label == nil {
		return ""
	}
	return j.Data.Label.Column
}

// settleLayout merges the Avro schemas of the head, and reads the head again if that may change its rows.
func (h *headFit) settleLayout(j *job.Job, origin streamjob.Origin) error {
	h.layout.Connect = h.layout.Connect && origin.Head.UsesLayout()
	h.layout.Records = avro.Merge(h.schemas)
	changes := false
	for prefix, fields := range h.layout.Records {
		for i := range fields {
			f := &fields[i]
			used := slices.IndexFunc(f.Aliases, func(alias string) bool { return namesColumn(j, prefix+alias) })
			if used >= 0 && namesColumn(j, prefix+f.Name) {
				f.Aliases = nil
			} else if used >= 0 {
				f.Name, f.Aliases[used] = f.Aliases[used], f.Name
			}
			// A missing label must not be filled with a default.
			if strings.HasPrefix(labelOf(j)+".", prefix+f.Name+".") {
				f.Default = nil
			}
			changes = changes || len(f.Aliases) > 0 || f.Default != nil && len(h.schemas) > 1
		}
	}
	if !changes {
		return nil
	}
	return h.readAgain(origin)
}

func (h *headFit) readAgain(origin streamjob.Origin) error {
	h.close()
	_ = h.data.Close() // read only
	*h.data = stream.Data{}
	return h.gather(&streamjob.Report{Origin: origin})
}

// namesColumn reports whether a job refers to a column in any way.
func namesColumn(j *job.Job, name string) bool {
	spec := datastats.SpecFor(j)
	listed := slices.ContainsFunc(spec.Features, func(f job.Feature) bool { return slices.Contains(f.Columns(), name) })
	inWhere := regexp.MustCompile(`\b` + regexp.QuoteMeta(name) + `\b`).MatchString(j.Data.Train.Where)
	return listed || inWhere || spec.Mentions(name) || slices.Contains(j.Data.Train.Select, name)
}

// layoutOf returns the layout of a stream. If the manifest has no Avro reader schema, as in a job that Parley 0.2.1
// started, one is derived from the column names.
func layoutOf(head *plan.Manifest) segment.Layout {
	layout := head.Layout
	if len(layout.Records) > 0 || head.Sparse {
		return layout
	}
	layout.Records = map[string][]segment.Field{}
	for _, column := range head.Names {
		prefix := ""
		for name := range strings.SplitSeq(column, ".") {
			layout.Records[prefix] = append(layout.Records[prefix], segment.Field{Name: name})
			prefix += name + "."
		}
	}
	return layout
}

// eventMetadata returns a function that reports whether a column is metadata of a Debezium change event, rather than a
// field of the new row. columns are those of the head. If they do not look like change events, the function always
// returns false.
func eventMetadata(columns []string) func(column string) bool {
	has := func(prefix string) bool {
		return slices.ContainsFunc(columns, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	for _, event := range []string{"", "payload."} {
		switch {
		case slices.Contains(columns, event+"op") && has(event+"after.") && (has(event+"source.") || has(event+"before")):
			return func(column string) bool { return !strings.HasPrefix(column, event+"after.") }
		case slices.Contains(columns, event+"__deleted") || slices.Contains(columns, event+"__op"):
			return func(column string) bool {
				return !strings.HasPrefix(column, event) || strings.HasPrefix(column, event+"__")
			}
		}
	}
	return func(string) bool { return false }
}

// fitRows is like fit, but ignores the metadata columns of Debezium change events, unless the job names them. The old
// row of an update would leak the label, and the rows that the model later predicts have none of these columns.
func (h *headFit) fitRows(j *job.Job, origin streamjob.Origin) (*plan.Manifest, error) {
	m, err := h.fit(j)
	if err == nil && h.layout.Connect && hasFalseDecimals(m.Names) {
		h.layout.Connect = false
		err = h.readAgain(origin)
		if err == nil {
			m, err = h.fit(j)
		}
	}
	if err != nil && len(h.data.Encoded) > 0 {
		err = fmt.Errorf("%w\n%s looks like Debezium's decimals in base64: set decimal.handling.mode=double in the connector",
			err, slices.Min(h.data.Encoded))
	}
	spec := &h.source.Spec
	if err != nil || !h.layout.Connect || !spec.Automatic() {
		return m, err
	}
	isMetadata := eventMetadata(m.Names)
	ignored := slices.DeleteFunc(slices.Clone(m.Names), func(name string) bool { return !isMetadata(name) || spec.Mentions(name) })
	if len(ignored) == 0 || labelOf(j) != "" && isMetadata(labelOf(j)) {
		return m, nil
	}
	spec.Features = append(slices.Clip(spec.Features), job.Feature{Ignore: ignored[0], More: ignored[1:]})
	m, err = h.fit(j)
	if err == nil {
		m.Warnings = append(m.Warnings, param.Warningf("stream_change_events", "the stream has Debezium's change events: "+
			"each insert and update is a row, deletes are not learned, and %d columns that are not of the new row are ignored, such as %s",
			len(ignored), strings.Join(ignored[:min(len(ignored), 8)], ", ")))
	}
	return m, err
}

// hasFalseDecimals reports whether a field with objects {scale, value} was decoded as a Kafka Connect decimal in only
// some rows. Then the objects are not decimals, and some values, like "1250", were valid base64 by chance.
func hasFalseDecimals(columns []string) bool {
	return slices.ContainsFunc(columns, func(column string) bool {
		field, found := strings.CutSuffix(column, ".scale")
		return found && slices.Contains(columns, field)
	})
}

// findMisread records in c the columns that the model probably should not use as they are: metadata of change events,
// and base64-encoded decimals. Columns that the job names explicitly are left out.
func (p *Part) findMisread(c *streamjob.Changes) {
	if p.format.head.Transform == nil {
		return
	}
	spec := datastats.SpecFor(p.format.job)
	isMetadata := eventMetadata(p.format.head.Names)
	inputs := p.loader.Transform().Inputs()
	c.Added = slices.DeleteFunc(c.Added, isMetadata)
	for _, in := range inputs {
		if isMetadata(in.Name) && !spec.Mentions(in.Name) {
			c.Metadata = append(c.Metadata, in.Name)
		}
	}
	for _, name := range p.data.Encoded {
		used := slices.ContainsFunc(inputs, func(in feature.Input) bool { return in.Name == name })
		if (used || spec.Automatic() && !isMetadata(name)) && !namesColumn(p.format.job, name) {
			c.Encoded = append(c.Encoded, name)
		}
	}
}
