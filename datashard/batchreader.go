package datashard

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sort"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// This file reads rows for a trained model: for predictions, evaluations and drift. Unlike Loader.Load, which serves
// training, a BatchReader caches nothing, reports bad rows instead of failing, and also returns raw cells. It reads a
// batch run by run; a rowRun is some consecutive rows of one file.
//
// The feature extractor (feature.Applier, a parser's applier) applies the model's fitted preprocessing to cells. It is
// nil if sparse rows, such as libsvm, are used unchanged. The model's inputs are the columns that it makes features of.
// Kept columns (Source.Keep), such as an id, are those that the caller wants back as they are, beside the features.
// Rows are typed if they come in binary blocks of columns, as from Parquet, and not as lines of text.

// Batch is consecutive rows of a dataset, as a trained model reads them.
type Batch struct {
	// Features has a row for each row of the data. Those of bad rows are empty.
	Features batch.CSR
	// Cells has the raw values of the columns Source.Keep, in this order. No column is dictionary-encoded. A numeric or
	// datetime column has the kind Text in a batch where some value does not fit its usual kind. All cells of a row
	// that cannot be split into columns are missing.
	Cells table.Batch
	// Inputs has the parsed values of the model's input columns. It is filled for an evaluation (Source.Evaluation),
	// for a segment of a stream (Source.Like), and by ReadSample.
	Inputs []feature.InputValues
	// Raw has the unparsed cells of the same columns, if ReadSample is called with raw set.
	Raw table.Batch
	// Bad are the rows that cannot be used, in order. Their Row is a position in the dataset.
	Bad []plan.BadRow
	// Blank counts the rows of an unlabeled csv or tsv file that have no value in any input of the model.
	Blank int64
	// FirstBlank says where the first of these rows is. It is valid only if Blank is positive.
	FirstBlank plan.BadRow
	// Lacking counts, by input column, the rows of the runs in which that column has no value at all.
	Lacking map[string]int64
	// Unreadable counts the cells that the features have taken for missing values.
	Unreadable feature.UnreadableCells
	// Terms counts the terms of text that were looked up in the model's vocabulary.
	Terms int64
	// Dropped counts those of them that the vocabulary lacks.
	Dropped int64

	namer featureNamer // serves FeatureOf
}

// BadRow returns the description of a row of the batch if it is bad, and otherwise nil.
func (b *Batch) BadRow(row int) *plan.BadRow {
	if len(b.Bad) == 0 {
		return nil
	}
	i, found := sort.Find(len(b.Bad), func(i int) int {
		return cmp.Compare(b.Features.FirstRow+int64(row), b.Bad[i].Row)
	})
	if !found {
		return nil
	}
	return &b.Bad[i]
}

// BatchReader reads rows by position, without a cache. Only one goroutine at a time may use it.
type BatchReader struct {
	loader        *Loader    // finds the rows
	featureParser *rowParser // computes Batch.Features
	cellParser    *rowParser // parses Batch.Cells, since feature extraction modifies the cells that it reads
	keep          []int      // the positions of the columns Source.Keep
	raw           bool       // whether to fill Batch.Raw
	batch         Batch      // the result of the last Read, whose memory is reused
}

// NewBatchReader returns a new reader. The error is Invalid if the rows do not fit the model, or if a column of
// Source.Keep does not exist.
func (l *Loader) NewBatchReader() (*BatchReader, error) {
	if err := l.checkTransform(); err != nil {
		return nil, err
	}
	keep, err := l.schema.keptColumns()
	if err != nil {
		return nil, err
	}
	r := &BatchReader{loader: l, featureParser: l.parsers.Get().(*rowParser),
		cellParser: l.schema.newRowParser(l.manifest), keep: keep}
	r.batch.Cells.Columns = make([]table.Column, len(keep))
	r.batch.namer.loader = l
	if l.source.Evaluation || l.source.Like != nil {
		r.observeInputs()
	}
	return r, nil
}

// Read returns the rows [first, first+rows) of the dataset. The batch is valid until the next call, and the caller may
// modify it. The errors are those of Load, except that bad rows are no error.
func (r *BatchReader) Read(ctx context.Context, first, rows int64) (*Batch, error) {
	b := &r.batch
	p := r.featureParser
	b.Features.Reset()
	b.Cells.Rows = 0
	b.Raw.Rows = 0
	b.Bad = b.Bad[:0]
	b.Unreadable = feature.UnreadableCells{}
	b.Blank = 0
	b.Lacking = map[string]int64{}
	for i := range b.Inputs {
		b.Inputs[i].Reset()
	}
	var size int64
	err := r.loader.locator.eachRun(ctx, first, rows, &p.buffer, func(run rowRun) (err error) {
		size += int64(len(run.data))
		if size > math.MaxUint32 { // the offsets of cells have 32 bits
			return param.Errorf(param.Invalid, "%s:%d: the %d rows around this one have more than 4 GiB: shorten them",
				run.file.Path, run.line, rows)
		}
		before := b.Features.Rows()
		// appendRun leaves the run's cells, offsets and bad rows in p, where the following calls read them.
		if b.Bad, err = p.appendRun(&b.Features, b.Bad, run, nil); err != nil {
			return err
		}
		if p.applier != nil && !p.schema.Sparse() {
			p.applier.CountUnreadable(b.Unreadable)
			for _, name := range p.applier.EmptyInputs() {
				b.Lacking[name] += int64(b.Features.Rows() - before)
			}
		}
		r.countBlank(run)
		r.appendInputs(run)
		return r.appendCells(run)
	})
	b.Features.FirstRow = first
	if p.applier != nil {
		b.Terms, b.Dropped = p.applier.TakeTermCounts()
	}
	return b, err
}

// KeptCells calls each with the Batch.Cells of the whole dataset, in batches of up to rows rows. It computes no
// features.
func (l *Loader) KeptCells(ctx context.Context, rows int64, each func(*table.Batch) error) error {
	r, err := l.NewBatchReader()
	for first := int64(0); first < l.manifest.Rows && err == nil; first += rows {
		r.batch.Cells.Rows = 0
		err = l.locator.eachRun(ctx, first, min(rows, l.manifest.Rows-first), &r.featureParser.buffer, r.appendCells)
		if err == nil {
			err = each(&r.batch.Cells)
		}
	}
	return err
}

// countBlank updates Batch.Blank for the run that was parsed last. A blank row has no value in any
// model input, as with a line of measurement units below a csv header.
func (r *BatchReader) countBlank(run rowRun) {
	p := r.featureParser
	b := &r.batch
	if s := p.schema.source; !s.Unlabeled || !job.IsDelimited(s.Format) || p.schema.Sparse() {
		return
	}
	rows := p.applier.Blank()
	if len(rows) > 0 && b.Blank == 0 {
		b.FirstBlank = run.badRow(&p.offsets, table.BadRow{Row: rows[0]})
	}
	b.Blank += int64(len(rows))
}

// appendCells appends the kept columns of a run to Batch.Cells. It fails on a row whose kept cells cannot be read,
// unless that row is bad for the features too.
func (r *BatchReader) appendCells(run rowRun) error {
	cells := &r.batch.Cells
	p := r.cellParser
	if len(r.keep) > 0 {
		if err := p.parseCells(run, r.keep); err != nil {
			return err
		}
	}
	for _, b := range p.table.Bad {
		if !r.featureParser.bad.Has(b.Row) { // such as a JSON field with an array
			return param.Errorf(param.Invalid, "%s", badRowMessage(run.badRow(&p.offsets, b)))
		}
	}
	for i := range cells.Columns {
		appendColumn(&cells.Columns[i], cells.Rows, &p.table.Columns[i], int(run.rows))
	}
	cells.Rows += int(run.rows)
	return nil
}

// appendColumn appends the first rows cells of src to dst, whose current length is before. If their kinds differ, both
// become text.
func appendColumn(dst *table.Column, before int, src *table.Column, rows int) {
	// Expand undoes a dictionary encoding, so that each row has a cell of its own.
	src.Expand()
	if before == 0 {
		*dst = table.Column{Kind: src.Kind, Zone: src.Zone, Text: dst.Text[:0], Start: dst.Start[:0], End: dst.End[:0],
			Numbers: dst.Numbers[:0], Times: dst.Times[:0], Missing: dst.Missing[:0]}
	}
	if dst.Kind != src.Kind {
		text := asText(*src, rows)
		*dst = asText(*dst, before)
		src = &text
	}
	dst.Missing = appendFlags(dst.Missing, before, src.Missing, rows)
	// Plain marks the text cells that were numbers in JSON, and so have a decimal point in any locale.
	if dst.Plain != nil || src.Plain != nil {
		dst.Plain = appendFlags(dst.Plain, before, src.Plain, rows)
	}
	switch src.Kind {
	case table.Number:
		dst.Numbers = append(dst.Numbers, src.Numbers[:rows]...)
	case table.Time:
		dst.Times = append(dst.Times, src.Times[:rows]...)
	default:
		for row := range rows {
			dst.Start = append(dst.Start, uint32(len(dst.Text)))
			dst.Text = src.AppendText(dst.Text, row)
			dst.End = append(dst.End, uint32(len(dst.Text)))
		}
	}
}

// appendFlags appends src, of length rows, to dst, of length before. An empty slice stands for all false.
func appendFlags(dst []bool, before int, src []bool, rows int) []bool {
	dst = append(dst, make([]bool, before+rows-len(dst))...)
	copy(dst[before:], src)
	return dst
}

// observeInputs makes the reader fill Batch.Inputs. A model that is evaluated reads its labels as it did in training,
// and rows of weight 0 keep their features, since some metrics count rows.
func (r *BatchReader) observeInputs() {
	a := r.featureParser.applier
	if a == nil {
		return
	}
	if r.featureParser.schema.source.Evaluation {
		a.ForEvaluation()
	}
	r.batch.Inputs = a.NewInputValues()
}

// appendInputs appends the values of the run that was parsed last to Batch.Inputs and Batch.Raw.
func (r *BatchReader) appendInputs(run rowRun) {
	p := r.featureParser
	b := &r.batch
	if len(b.Inputs) == 0 {
		return
	}
	p.applier.Observe(b.Inputs)
	if r.raw {
		b.Raw.Columns = slices.Grow(b.Raw.Columns, len(p.table.Columns))[:len(p.table.Columns)]
		for i := range p.table.Columns {
			appendColumn(&b.Raw.Columns[i], b.Raw.Rows, &p.table.Columns[i], int(run.rows))
		}
		b.Raw.Rows += int(run.rows)
	}
}

// NewApplier returns the feature extractor for Batch.Raw, or nil if rows are sparse.
func (l *Loader) NewApplier() *feature.Applier {
	r, err := l.NewBatchReader()
	if err != nil || l.schema.format.Sparse {
		return nil
	}
	return r.featureParser.applier
}

// featureNamer finds out which feature produced a hashed column of a row. Only the feature extractor knows that, and
// only for the rows that it processed last, so the rows are parsed again on demand.
type featureNamer struct {
	loader *Loader    // of the batch
	parser *rowParser // nil until the first call
	rows   batch.CSR  // receives the features, which are not used
	first  int64      // the position in the dataset of the first row that parser has parsed last
	end    int64      // the position after the last one; 0 if there are none
}

// errFirstRunOnly ends the iteration in FeatureOf after one run. It is never returned to a caller.
var errFirstRunOnly = errors.New("datashard: stop after the first run")

// FeatureOf returns the name of the feature that produced a model column in a row of the batch. The name is empty for
// text terms and for sparse input. Calls are fast if the rows are asked for in order.
func (b *Batch) FeatureOf(ctx context.Context, row int, column uint32) (string, error) {
	n := &b.namer
	at := b.Features.FirstRow + int64(row)
	if n.parser == nil {
		n.parser = n.loader.parsers.Get().(*rowParser)
	}
	if n.parser.schema.format.Sparse {
		return "", nil
	}
	if at < n.first || at >= n.end {
		n.end = 0
		rest := int64(b.Features.Rows() - row)
		err := n.loader.locator.eachRun(ctx, at, rest, &n.parser.buffer, func(run rowRun) error {
			n.rows.Reset()
			if err := n.parser.appendModelRows(&n.rows, run, nil); err != nil {
				return err
			}
			n.first, n.end = run.first, run.first+run.rows
			return errFirstRunOnly
		})
		if err != errFirstRunOnly {
			return "", err
		}
	}
	return n.parser.applier.FeatureOf(int(at-n.first), column), nil
}
