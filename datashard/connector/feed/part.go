package feed

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"parley/datashard"
	"parley/datashard/connector/stream"
	"parley/internal/diagnostics/drift"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/stream/outlier"
	"parley/internal/stream/streamjob"
)

// rowFormat is what all segments of a job have in common.
type rowFormat struct {
	job       *job.Job
	head      *plan.Manifest
	transform *datashard.DecodedTransform
	drift     *drift.Counter // nil without a baseline
	clipper   *outlier.Clipper
	loss      objective.LabelType
	positive  bool      // labels must be above 0
	labels    []float32 // the class labels, ascending; nil if any label is valid
	allowed   []float32 // data.quality.labels; nil if any label is allowed
	expected  []string  // the fields of JSON whose loss is reported
}

func newRowFormat(j *job.Job, head *plan.Manifest) (*rowFormat, error) {
	f := &rowFormat{job: j, head: head, loss: j.Model.RowLoss().Labels, positive: j.Model.RowLoss().Positive}
	if f.loss.AreClasses() {
		f.labels = head.LabelValues()
	}
	if q := j.Data.Quality; q != nil && head.Transform == nil { // a transform checks them itself
		f.allowed = linalg.AppendSingles(f.allowed, q.Labels)
	}
	var histograms []drift.Column
	if head.Baseline != nil {
		baseline, err := drift.Decode(head.Baseline)
		if err != nil {
			return nil, err
		}
		f.drift = drift.NewCounter(baseline, head.Columns)
		histograms = baseline.Columns
	}
	var err error
	f.transform, err = datashard.DecodeTransform(head)
	if err != nil {
		return nil, err
	}
	f.clipper = newClipper(j, head, f.transform.Transform())
	if head.Transform != nil && j.Data.Train.RowFormat() == "jsonl" {
		f.expected = expectedFields(j, f.transform.Transform().Inputs(), histograms)
	}
	return f, nil
}

// expectedFields returns the inputs that nearly all rows of the head have, except those that data.read declares.
func expectedFields(j *job.Job, inputs []feature.Input, histograms []drift.Column) (names []string) {
	oftenMissing := map[string]bool{}
	for _, c := range histograms {
		oftenMissing[c.Name] = !c.IsRarelyMissing()
	}
	for _, in := range inputs {
		_, isDeclared := j.Data.Read[in.Name]
		if !in.Rare && !in.Optional && !isDeclared && !oftenMissing[in.Name] {
			names = append(names, in.Name)
		}
	}
	return names
}

// fault returns why the model cannot learn from row i, or "".
func (f *rowFormat) fault(rows *batch.CSR, i int) (code, reason string) {
	label := rows.Labels[i]
	if _, known := slices.BinarySearch(f.labels, label); f.labels != nil && !known && batch.Weight(rows.Weights, i) > 0 {
		return "label", fmt.Sprintf("its label is not one of the %d that the stream began with", len(f.labels))
	}
	if f.allowed != nil && !slices.Contains(f.allowed, label) {
		return "label", fmt.Sprintf("its label %g is not one of those that data.quality.labels allows", label)
	}
	if f.positive && label <= 0 {
		return "label", fmt.Sprintf("its label is %g, but model.kind %s needs positive labels", label, f.job.Model.Kind)
	}
	if f.loss == objective.Counts && label < 0 {
		return "label", fmt.Sprintf("its label %g is negative, but must be a count", label)
	}
	if f.loss != objective.Ignored && f.labels == nil && math.Abs(float64(label)) >= plan.AbsurdValue {
		return "label", fmt.Sprintf("its label %g is implausibly large", label)
	}
	least := float32(-plan.AbsurdValue)
	if f.job.Model.About().Values != kind.AnyValues {
		least = 0
	}
	for _, x := range rows.Values[rows.Offsets[i]:rows.Offsets[i+1]] {
		switch {
		case x >= plan.AbsurdValue || x < -plan.AbsurdValue:
			return "value", fmt.Sprintf("its value %g is implausibly large", x)
		case x < least:
			return "value", fmt.Sprintf("its value %g is negative, but model.kind %s needs values of 0 or more", x, f.job.Model.Kind)
		}
	}
	return "", ""
}

// Part is the rows of a segment.
type Part struct {
	format  *rowFormat
	data    *stream.Data
	rows    int64
	digest  string
	clipped map[string][]float64 // the limits of some numeric columns
	readers sync.Pool            // of *datashard.BatchReader

	mu      sync.RWMutex // is held for writing by Close alone
	scanner *datashard.Scanner
	loader  *datashard.Loader // nil without rows, and after Close
}

func (p *Part) scan(ctx context.Context, open func(datashard.Source) (*datashard.Scanner, error), source datashard.Source) (err error) {
	source.Like, source.Spec.Earlier = p.format.head, ""
	if p.scanner, err = open(source); err != nil {
		return err
	}
	scan, err := p.scanner.Scan(ctx)
	if err != nil {
		return err
	}
	m := scan.Manifest
	p.rows, p.digest = m.Rows, m.SHA256
	p.loader, err = p.scanner.Loader(ctx, m, p.format.transform)
	if err == nil && p.format.head.Transform != nil {
		p.clipped = p.loader.Transform().Clipped()
	}
	return err
}

// changes compares the columns with those of the head.
func (p *Part) changes() (c streamjob.Changes) {
	if p.rows > 0 {
		c.Added, c.Lacking = p.loader.Schema().Unlike(p.loader.Transform())
		p.findMisread(&c)
	}
	return c.With(streamjob.Changes{})
}

// Rows returns the number of rows, including bad ones.
func (p *Part) Rows() int64 { return p.rows }

// Close releases the data when no call reads it any more.
func (p *Part) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.scanner != nil {
		_ = p.scanner.Close() // temporary files of our own
		p.scanner, p.loader = nil, nil
	}
	_ = p.data.Close() // read only
}

// Findings collects the counts and the bad rows that Part.Read meets.
type Findings struct {
	streamjob.Scored               // without a Summary
	Examples         []plan.BadRow // the first bad rows
	positions        []int64       // of the usable rows, in the segment
}

var errClosed = param.Errorf(param.Retryable, "the segment is no longer in use")

// Read returns the usable rows of a shard, without the values of features that the model lacks, and adds to found.
func (p *Part) Read(ctx context.Context, shard plan.Shard, found *Findings) (*batch.CSR, error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.loader == nil {
		return nil, errClosed
	}
	reader, ok := p.readers.Get().(*datashard.BatchReader)
	if !ok {
		var err error
		if reader, err = p.loader.NewBatchReader(); err != nil {
			return nil, err
		}
	}
	defer p.readers.Put(reader)
	b, err := reader.Read(ctx, shard.FirstRow, shard.Rows)
	if err != nil {
		return nil, p.data.Explain(err)
	}
	skip, err := p.findBad(ctx, b, found)
	if err != nil {
		return nil, p.data.Explain(err)
	}
	found.Terms, found.Dropped = found.Terms+b.Terms, found.Dropped+b.Dropped
	p.findClipped(b, found)
	if c := p.format.drift; c != nil {
		c.Add(&found.Drift, &b.Features, b.Inputs, skip)
	}
	rows := usable(&b.Features, skip, int(p.format.head.Columns), found)
	p.findEmpty(b, int64(rows.Rows()), found)
	return rows, nil
}

// findEmpty counts the usable rows of a batch for each expected field that has no value in it.
func (p *Part) findEmpty(b *datashard.Batch, usable int64, found *Findings) {
	for _, name := range p.format.expected {
		if usable == 0 || b.Lacking[name] < int64(b.Features.Rows()) {
			continue
		}
		if found.Empty == nil {
			found.Empty = map[string]int64{}
		}
		found.Empty[name] += usable
	}
}

// findClipped notes the columns that have values beyond their limits.
func (p *Part) findClipped(b *datashard.Batch, found *Findings) {
	for _, in := range b.Inputs {
		limits := p.clipped[in.Name]
		for row := 0; limits != nil && row < len(in.Numbers); row++ {
			if x := in.Numbers[row]; in.States[row] == feature.KnownValue && (x < limits[0] || x > limits[1]) {
				found.Changed = found.Changed.With(streamjob.Changes{Clipped: []string{in.Name}})
				break
			}
		}
	}
}

// findBad tells which rows of a batch are bad.
func (p *Part) findBad(ctx context.Context, b *datashard.Batch, found *Findings) (skip []bool, err error) {
	rows := &b.Features
	skip = make([]bool, rows.Rows())
	for i := range skip {
		var bad plan.BadRow
		if unparsed := b.BadRow(i); unparsed != nil {
			bad = *unparsed
		} else if bad.Code, bad.Reason = p.format.fault(rows, i); bad.Code == "" {
			continue
		}
		skip[i] = true
		if found.Bad++; len(found.Examples) >= streamjob.MaxExamples {
			continue
		}
		if bad.File == "" {
			if bad.File, bad.Line, err = p.loader.Place(ctx, rows.FirstRow+int64(i)); err != nil {
				return nil, err
			}
		}
		found.Examples = append(found.Examples, at(bad, p.data.Place(bad.File, bad.Line)))
	}
	return skip, nil
}

// usable returns a copy of the rows that are not skipped. It drops values beyond the model's columns, and counts them
// in found.
func usable(rows *batch.CSR, skip []bool, columns int, found *Findings) *batch.CSR {
	out := new(batch.CSR)
	out.Reserve(len(skip), len(rows.Columns))
	for i, skipped := range skip {
		if skipped {
			continue
		}
		found.positions = append(found.positions, rows.FirstRow+int64(i))
		known, values, unknown := rows.Known(i, columns)
		found.Rows, found.Unknown = found.Rows+1, found.Unknown+int64(unknown)
		out.AddRow(rows, i, known, values)
	}
	return out
}
