package datashard

import (
	"bufio"
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/parse/condition"
	"parley/internal/plan"
	"parley/internal/rows/table"
	"parley/internal/storage/partition"
)

// Source.Where filters the rows of files while they are decoded. Everything after that sees only the rows
// that match, so a job gives the model that a file of these rows would. The partitions that it excludes by their
// names are not even listed: see partitions.go.

// filterCounts is what Source.Where has found in a split.
type filterCounts struct {
	Excluded int64  `json:",omitempty"`
	Has      []bool `json:",omitempty"` // whether the file has each column of the condition
}

// whereFilter applies a condition to the files of one dataset. It is immutable.
type whereFilter struct {
	where      *condition.Untyped // the condition
	policy     *columnPolicy      // how the job writes missing values and numbers
	stored     *formatSpec        // the format of the files
	sizes      *sizeLimits        // how text is cut into chunks
	singleFile bool               // the dataset has only one file, so that a column which it lacks is an error at once
	progress   func()             // is called after each chunk of text
}

// parseWhere parses the condition on the rows of the dataset at a path, whose files have the format f.
func parseWhere(path, text string, f *formatSpec) (*condition.Untyped, error) {
	if f.sparse || f.name == "text" {
		return nil, noColumnsToFilter(path)
	}
	where, err := condition.ParseUntyped(text)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: where: %w", path, err)
	}
	return where, nil
}

func noColumnsToFilter(path string) error {
	return param.Errorf(param.Invalid, "%s: has no named columns, so its rows cannot be filtered: remove where", path)
}

// checkFiltered rejects a condition with a column that no file has, or that no row meets.
func (l *Listing) checkFiltered(m *plan.Manifest, scans []splitScan) error {
	if l.where == nil || m.Rows+m.Filtered == 0 {
		return nil
	}
	for i, name := range l.where.Names {
		if !slices.ContainsFunc(scans, func(s splitScan) bool { return i < len(s.Filter.Has) && s.Filter.Has[i] }) {
			return noSuchColumn(l.source.Path, name, scans[0].header.Unpacked.Schema)
		}
	}
	return l.source.checkRows(m)
}

func noSuchColumn(path, name string, columns []string) error {
	return param.Errorf(param.Invalid, "%s: where: there is no column %s%s: correct the condition", path, table.Quote(name), columnsHint(columns))
}

// rowFilter applies Source.Where to the batches of one file.
type rowFilter struct {
	*condition.Matcher
	filterCounts
	names  []string  // of the columns of the condition, as the file spells them
	want   []int     // the positions in the file of those columns of the condition that it has
	fixed  []*string // by column of the condition: its value in all rows, partition.Null for none; nil if it is read
	cells  []table.Column
	passed []int
}

// newRowFilter finds the columns of the condition among those of a file and its partition keys. Case is
// ignored if no name matches exactly.
func (wf *whereFilter) newRowFilter(file *fileLocation, columns []string) *rowFilter {
	f := new(rowFilter)
	all := slices.Concat(columns, file.allKeys)
	names := slices.Clone(wf.where.Names)
	for i, name := range names {
		at := slices.Index(all, name)
		if at < 0 {
			at = slices.IndexFunc(all, func(column string) bool { return strings.EqualFold(column, name) })
		}
		value := new(partition.Null)
		switch {
		case at >= len(columns):
			names[i], *value = all[at], file.allValues[at-len(columns)]
		case at >= 0:
			names[i] = all[at]
			value = nil
			f.want = append(f.want, at)
		}
		f.Has = append(f.Has, at >= 0)
		f.fixed = append(f.fixed, value)
	}
	f.names = names
	f.Matcher = wf.matcher(names, wf.policy.Spec.Read)
	return f
}

// matcher returns the Matcher of the condition for columns with these names and notations.
func (wf *whereFilter) matcher(names []string, read map[string]cell.Reading) *condition.Matcher {
	return wf.where.Matcher(names, condition.Notation{Missing: wf.policy.Spec.Missing, Read: read, NoNull: wf.stored.quotes})
}

// pass returns the rows of a batch that match, given its columns of want. Bad rows pass, so that they are
// reported. After an error, row is the one that has caused it.
func (f *rowFilter) pass(b *table.Batch, read []table.Column) (passed []int, row int, err error) {
	f.cells, f.passed = f.cells[:0], f.passed[:0]
	for _, value := range f.fixed {
		if value != nil {
			f.cells = append(f.cells, partition.Cells(*value, b.Rows))
			continue
		}
		read[0].Expand()
		f.cells, read = append(f.cells, read[0]), read[1:]
	}
	for row := range b.Rows {
		ok := b.Bad.Has(row)
		if !ok {
			if ok, err = f.Matches(f.cells, row); err != nil {
				return nil, row, err
			}
		}
		if ok {
			f.passed = append(f.passed, row)
		}
	}
	f.Excluded += int64(b.Rows - len(f.passed))
	return f.passed, 0, nil
}

// filteredTable is a source of typed rows without the rows that do not match.
type filteredTable struct {
	columnSource
	filter *rowFilter
	path   string
	read   table.Batch
}

// filterTable returns a source with the rows of c that match. c is the content of the file.
func (wf *whereFilter) filterTable(file *fileLocation, c columnSource) columnSource {
	names := buffer.Map(c.Schema().Fields, func(f columnar.Field) string { return f.Name })
	return &filteredTable{columnSource: c, filter: wf.newRowFilter(file, names), path: file.path}
}

// countsOf returns what the filter has found so far in a result of filterTable, and nothing for other sources.
func countsOf(c columnSource) filterCounts {
	if t, ok := c.(*filteredTable); ok {
		return t.filter.filterCounts
	}
	return filterCounts{}
}

// openFiltered is openTable for the rows of a file that match, with the lists that the source asks for.
func (d *decoder) openFiltered(ctx context.Context, c columnSource, id plan.SplitID, size int64) (*openSplit, error) {
	renamed, err := d.policy.respelled(c, d.files[id.File].path)
	if err != nil {
		return nil, err
	}
	if d.stored.name != job.Documents { // the columns of documents have fixed names
		c = renamed
	}
	c, err = d.withLists(ctx, c)
	if err != nil {
		return nil, err
	}
	if d.where == nil {
		return d.openTable(ctx, c, id, size)
	}
	return d.openTable(ctx, d.whereFilter().filterTable(&d.files[id.File], c), id, size)
}

func (t *filteredTable) NextTable(dst *table.Batch, want []int) error {
	for fields := slices.Concat(want, t.filter.want); ; {
		if err := t.columnSource.NextTable(&t.read, fields); err != nil {
			return err
		}
		passed, _, err := t.filter.pass(&t.read, t.read.Columns[len(want):])
		if err != nil {
			return param.Errorf(param.Invalid, "%s: where: %w", t.path, err)
		}
		if documents, ok := t.columnSource.(*documentReader); ok {
			documents.noteFiltered(passed)
		}
		if len(passed) == 0 {
			continue
		}
		dst.Rows = len(passed)
		dst.Columns = append(dst.Columns[:0], t.read.Columns[:len(want)]...)
		for i := range dst.Columns {
			dst.Columns[i].Select(&dst.Columns[i], passed)
		}
		return nil
	}
}

// textFilter rewrites csv or jsonl text. Rows that do not match become empty lines, so that the others keep their line
// numbers.
type textFilter struct {
	*rowFilter
	dataset *whereFilter
	header  *fileHeader      // of the file
	data    *textFile        // its text
	csv     *csv.Parser      // nil for jsonl
	jsonl   jsonl.Parser     // unused for csv
	batch   table.Batch      // the columns of the condition in the current chunk
	at      table.RowOffsets // where the rows of the current chunk begin
	lines   int64            // the number of lines before the current chunk
}

// filterText returns the text of the rows of a file that match. h is its header, and f its content, which it does not
// close.
func (wf *whereFilter) filterText(ctx context.Context, file *fileLocation, h *fileHeader, f *textFile, spooler *spooler) (_ *textFile, _ filterCounts, err error) {
	t := &textFilter{dataset: wf, header: h, data: f, lines: h.Lines}
	var cuts []int64
	if wf.stored.quotes {
		cuts, err = t.prepareCSV(ctx, file)
	} else {
		t.prepareJSON(file)
	}
	if err != nil {
		return nil, filterCounts{}, err
	}
	data, err := spooler.spool(f.path, f.size, func(w *bufio.Writer) error { return t.copy(ctx, w, cuts) })
	return data, t.filterCounts, err
}

// filterText returns a split with the rows of s that match. It takes over s.
func (d *decoder) filterText(ctx context.Context, s *openSplit, file *fileLocation) (*openSplit, error) {
	if s.header.Blank {
		return s, nil
	}
	defer s.data.close() // read only
	data, counts, err := d.whereFilter().filterText(ctx, file, s.header, s.data, d.spooler)
	if err != nil {
		return nil, err
	}
	return &openSplit{header: s.header, data: data, filtered: counts}, nil
}

// whereFilter returns the filter of the condition, which must not be nil.
func (d *decoder) whereFilter() *whereFilter {
	return &whereFilter{where: d.where, policy: d.policy, stored: d.stored, sizes: d.sizes,
		singleFile: len(d.files) == 1, progress: d.progress}
}

// prepareCSV returns the boundaries of the file's chunks, as cutQuoted does.
func (t *textFilter) prepareCSV(ctx context.Context, file *fileLocation) (cuts []int64, err error) {
	h := t.header
	t.rowFilter = t.dataset.newRowFilter(file, h.all.Names)
	if i := slices.Index(t.Has, false); i >= 0 && t.dataset.singleFile { // checkFiltered checks several files
		return nil, noSuchColumn(file.path, t.dataset.where.Names[i], h.all.Names)
	}
	t.csv = &csv.Parser{Dialect: h.Dialect, Columns: h.Cells, Want: buffer.Map(t.want, cellOrder(h.all.Cells).of)}
	t.csv.Header, t.csv.RejectsRepeats = h.Header, true // bad rows pass, so that the scan counts these lines
	t.csv.Quotes, cuts, err = t.header.cutQuoted(ctx, t.data, t.dataset.sizes, h.Dialect.Quotes, true)
	return cuts, err
}

// prepareJSON sets up the filter for jsonl. Any line may have any field, so every name in the condition that is not a
// partition key is treated as one.
func (t *textFilter) prepareJSON(file *fileLocation) {
	fields := slices.DeleteFunc(slices.Clone(t.dataset.where.Names), func(name string) bool { return slices.Contains(file.allKeys, name) })
	t.rowFilter = t.dataset.newRowFilter(file, fields)
	t.jsonl = jsonl.Parser{Want: fields, Arrays: true}
	if t.dataset.policy.matchesNames {
		t.jsonl.AnyCase = func(name string) bool { return !slices.Contains(t.header.Twins, name) }
	}
	for i, value := range t.fixed {
		t.Has[i] = value != nil
	}
}

func (t *textFilter) copy(ctx context.Context, w *bufio.Writer, cuts []int64) error {
	f, sizes := t.data, t.dataset.sizes
	return f.eachChunk(ctx, plan.SplitID{Parts: 1}, cuts, sizes, func(chunk lineRange) error {
		if t.csv != nil && t.lines == t.header.Lines && t.dataset.policy.rules().Has(compat.SharedNotation) {
			t.followDecimalCommas(chunk.text)
		}
		if err := t.copyChunk(w, chunk.text); err != nil {
			return err
		}
		if chunk.tooLong {
			return errLongRow(f.path, t.lines+1, sizes.line, cuts != nil)
		}
		t.dataset.progress()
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
	rows.Rows = min(rows.Rows, localeRows(all.Columns))
	profiles := make([]coltype.Profile, all.Columns)
	for i := range profiles {
		profiles[i].AddColumn(&rows, i)
	}
	locale := coltype.LocaleOf(profiles, all.Comma == ';')
	read, columns := map[string]cell.Reading{}, t.csv.Want
	for i, name := range t.names {
		if t.fixed[i] != nil {
			continue
		}
		p := &profiles[columns[0]]
		p.Locale, p.Commas, columns = locale, all.Comma == ',', columns[1:]
		if p.Decide(cell.Undecided, coltype.CategoryStats{}) == cell.CommaNumber {
			read[name] = cell.CommaNumber
		}
	}
	maps.Copy(read, t.dataset.policy.Spec.Read)
	t.Matcher = t.dataset.matcher(t.names, read)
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
		return param.Errorf(param.Invalid, "%s:%d: where: %w", t.data.path, t.lines+int64(t.at.Lines[row]), err)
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
			t.Has[i] = t.cells[i].CountMissing() < int64(t.batch.Rows) || bytes.Contains(text, []byte(`"`+t.dataset.where.Names[i]+`":`))
		}
	}
}
