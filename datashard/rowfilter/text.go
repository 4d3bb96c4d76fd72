package rowfilter

import (
	"bufio"
	"bytes"
	"context"
	"maps"
	"slices"

	"parley/datashard/format/csv"
	"parley/datashard/format/fileheader"
	"parley/datashard/format/jsonl"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/spool"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// textFilter rewrites csv or jsonl text. Rows that do not match become empty lines, so that the others keep their line
// numbers.
type textFilter struct {
	*rowFilter
	dataset *Filter
	header  *fileheader.Header // of the file
	data    *rawfile.File      // its text
	csv     *csv.Parser        // nil for jsonl
	jsonl   jsonl.Parser       // unused for csv
	batch   table.Batch        // the columns of the condition in the current chunk
	at      table.RowOffsets   // where the rows of the current chunk begin
	lines   int64              // the number of lines before the current chunk
}

// Text returns the text of the rows of a file that match. h is its header, and f its content, which it does not
// close.
func (wf *Filter) Text(ctx context.Context, file *location.File, h *fileheader.Header, f *rawfile.File,
	spooler *spool.Spooler) (_ *rawfile.File, _ Counts, err error) {
	t := &textFilter{dataset: wf, header: h, data: f, lines: h.Lines}
	var cuts []int64
	if wf.Stored.Quotes {
		cuts, err = t.prepareCSV(ctx, file)
	} else {
		t.prepareJSON(file)
	}
	if err != nil {
		return nil, Counts{}, err
	}
	data, err := spooler.Collect(f.Path, f.Size, func(w *bufio.Writer) error { return t.copy(ctx, w, cuts) })
	return data, t.Counts, err
}

// prepareCSV returns the boundaries of the file's chunks, as CutQuoted does.
func (t *textFilter) prepareCSV(ctx context.Context, file *location.File) (cuts []int64, err error) {
	h := t.header
	t.rowFilter = t.dataset.newRowFilter(file, h.AllColumns.Names, nil)
	if i := slices.Index(t.Has, false); i >= 0 && t.dataset.SingleFile { // checkFiltered checks several files
		return nil, NoSuchColumnError(file.Path, t.dataset.Where.Names[i], h.AllColumns.Names)
	}
	t.csv = &csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Want: buffer.Map(t.want,
		fileheader.CellOrder(h.AllColumns.Cells).Of)}
	// bad rows pass, so that the scan counts these lines
	t.csv.Header = h.Pattern
	t.csv.RejectsRepeats = true
	t.csv.Quotes, cuts, err = t.header.CutQuoted(ctx, t.data, t.dataset.Sizes, h.Dialect.Quotes, true)
	return cuts, err
}

// prepareJSON sets up the filter for jsonl. Any line may have any field, so every name in the condition that is not a
// partition key is treated as one.
func (t *textFilter) prepareJSON(file *location.File) {
	fields := slices.DeleteFunc(slices.Clone(t.dataset.Where.Names), func(name string) bool {
		return slices.Contains(file.AllKeys, name)
	})
	t.rowFilter = t.dataset.newRowFilter(file, fields, nil)
	t.jsonl = jsonl.Parser{Want: fields, Arrays: true, MarksPlain: true}
	if t.dataset.Policy.MatchesNames {
		t.jsonl.AnyCase = func(name string) bool { return !slices.Contains(t.header.Twins, name) }
	}
	for i, value := range t.fixed {
		t.Has[i] = value != nil
	}
}

func (t *textFilter) copy(ctx context.Context, w *bufio.Writer, cuts []int64) error {
	f := t.data
	sizes := t.dataset.Sizes
	return f.EachChunk(ctx, plan.SplitID{Parts: 1}, cuts, sizes, func(chunk rawfile.Lines) error {
		if t.csv != nil && t.lines == t.header.Lines && !t.dataset.Policy.Options().SeparateNotations {
			t.followDecimalCommas(chunk.Text)
		}
		if err := t.copyChunk(w, chunk.Text); err != nil {
			return err
		}
		if chunk.TooLong {
			return rawfile.LongRowError(f.Path, t.lines+1, sizes.Line, cuts != nil)
		}
		t.dataset.Progress()
		return nil
	})
}

// followDecimalCommas makes the condition read the numbers of a column with decimal commas if the first rows of the
// file show that it has them. Otherwise it would compare 1.042 as about 1, where the features have 1042.
func (t *textFilter) followDecimalCommas(text []byte) {
	all := csv.Parser{Dialect: t.csv.Dialect, Columns: t.csv.Columns, Header: t.csv.Header,
		Want: table.FirstColumns(t.csv.Columns)}
	var rows table.Batch
	all.Parse(&rows, new(table.RowOffsets), text)
	rows.Rows = min(rows.Rows, fileheader.LocaleRows(all.Columns))
	profiles := make([]coltype.Profile, all.Columns)
	for i := range profiles {
		profiles[i].AddColumn(&rows, i)
	}
	locale := coltype.LocaleOf(profiles, all.Comma == ';')
	read := map[string]cell.Reading{}
	columns := t.csv.Want
	for i, name := range t.names {
		if t.fixed[i] != nil {
			continue
		}
		p := &profiles[columns[0]]
		p.Locale = locale
		p.Commas = all.Comma == ','
		columns = columns[1:]
		if p.Decide(cell.Undecided, coltype.CategoryStats{}) == cell.CommaNumber {
			read[name] = cell.CommaNumber
		}
	}
	maps.Copy(read, t.dataset.Policy.Spec.Read)
	t.Matcher = t.dataset.matcher(t.names, read, nil)
}

// copyChunk writes the rows of whole lines that match. w keeps its errors.
func (t *textFilter) copyChunk(w *bufio.Writer, text []byte) error {
	if t.csv != nil {
		t.csv.Parse(&t.batch, &t.at, text)
	} else {
		t.jsonl.Parse(&t.batch, &t.at, text)
	}
	passed, row, err := t.pass(&t.batch, t.batch.Columns)
	if err != nil {
		return param.Errorf(param.Invalid, "%s:%d: where: %w", t.data.Path, t.lines+int64(t.at.Lines[row]), err)
	}
	t.noteFields(text)
	t.at.Add(len(text), t.at.Total+1)
	line := uint32(1)
	for _, row := range append(passed, t.batch.Rows) {
		for ; line < t.at.Lines[row] && (t.csv == nil || t.csv.Columns > 1); line++ { // else an empty line is a row
			w.WriteByte('\n')
		}
		if row < t.batch.Rows {
			w.Write(text[t.at.Starts[row]:t.at.Starts[row+1]])
			line = t.at.Lines[row+1]
		}
	}
	t.lines += int64(t.at.Total)
	return nil
}

// noteFields notes which fields of the condition occur in jsonl text that has just been filtered.
func (t *textFilter) noteFields(text []byte) {
	for i, has := range t.Has {
		if !has {
			t.Has[i] = t.cells[i].CountMissing() < int64(t.batch.Rows) ||
				bytes.Contains(text, []byte(`"`+t.dataset.Where.Names[i]+`":`))
		}
	}
}
