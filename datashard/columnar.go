package datashard

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/libsvm"
	"parley/internal/feature/datastats"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// openColumnar decodes a split of an Arrow or Parquet file. Sparse rows become libsvm text.
func (d *decoder) openColumnar(ctx context.Context, f *textFile, id plan.SplitID) (*openSplit, error) {
	c, err := d.stored.columnar(f.random(), f.size, f.path)
	if err != nil {
		return nil, err
	}
	defer c.Close() // read only
	if runs := d.files[id.File].runs; runs != nil {
		c.Only(runs)
	}
	wide := d.policy.readWide(c)
	if !c.Schema().Sparse {
		if s, err := d.openWideStrings(ctx, c, id, f); s != nil || err != nil {
			return s, err
		}
	}
	if id.ByRows && !c.Schema().Sparse {
		first := func(part int) int64 { return c.Rows() * int64(part) / int64(id.Parts) }
		c.OnlyPart(columnar.Run{From: first(id.Part), To: first(id.Part + 1)})
	} else if id.Parts > 1 && (c.Schema().Sparse || !c.Restrict(id.Part, id.Parts)) {
		return nil, errUndivided
	}
	if c.Schema().Sparse && d.where != nil {
		return nil, noColumnsToFilter(f.path)
	}
	if c.Schema().Sparse {
		return d.openSparse(ctx, c, wide, id, f)
	}
	s, err := d.openFiltered(ctx, c, id, f.size)
	if err == nil && id.Part > 0 { // the header counts toward the size only once, in the first split
		s.table.scan.Bytes -= int64(len(csv.Header(s.header.Names, ',')))
	}
	return s, err
}

// openTable decodes the needed columns of a table. size is that of its file.
func (d *decoder) openTable(ctx context.Context, c columnSource, id plan.SplitID, size int64) (*openSplit, error) {
	if d.policy.ShowTypes {
		c.ShowTypes()
	}
	chosen, err := d.columnsOf(c.Schema(), d.files[id.File].path)
	if err != nil {
		return nil, err
	}
	s, want := &openSplit{header: chosen.header}, chosen.want
	t := tableLayout{header: s.header, want: want, rows: d.rowsPerBlock(c, size, len(want)), numbers: asShortestText}
	if d.localHash || d.policy.Spec.Rules.Has(compat.BinaryNumbers) {
		t.numbers = longAsBits
		if d.localHash || slices.ContainsFunc(want, func(i int) bool { return chosen.schema.Fields[i].Vector }) {
			t.numbers = allAsBits
		}
	}
	index := new(tableIndex)
	// The length of long blocks follows the size of the dataset, but any length will do. It stays out of the key, so that
	// a file is found again when others come and go.
	s.data, err = d.convertOnce(conversion{id: id, size: size, index: index,
		settings: []any{s.header, want, d.policy.ShowTypes, t.numbers, t.rows > blockRows},
		write:    func(w *bufio.Writer) error { return index.write(ctx, c, t, w) }})
	if err != nil {
		return nil, err
	}
	s.table, s.filtered = index.split(s), index.Filter
	return s, nil
}

// chosenColumns is what is decoded of the files with one schema. It is immutable.
type chosenColumns struct {
	schema columnar.Schema
	header *fileHeader
	want   []int
}

// columnsOf chooses the columns of a file, unless the last one had the same schema. For a small file, that would take
// longer than decoding it, and its own header would be larger than its rows.
func (d *decoder) columnsOf(schema columnar.Schema, path string) (*chosenColumns, error) {
	c := d.lastColumns.Load()
	if c != nil && slices.Equal(c.schema.Fields, schema.Fields) && slices.Equal(c.schema.Cells, schema.Cells) {
		return c, nil
	}
	u := d.heads.describeColumns(schema)
	names, want := d.policy.chooseColumns(schema.Fields, d.keys)
	if len(names) == 0 && len(d.policy.Select) > 0 {
		return nil, u.lacks(path, d.policy.Select[0])
	}
	if len(names) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: has no numeric, text or timestamp column%s", path, u.hint())
	}
	h := &fileHeader{Names: names, Cells: len(want), Unpacked: u}
	d.measuring.Lock()
	h.textVectors = d.inStrings
	d.measuring.Unlock()
	c = &chosenColumns{schema, h, want}
	d.lastColumns.Store(c)
	return c, nil
}

// openSparse converts the sparse rows of a file to libsvm text.
func (d *decoder) openSparse(ctx context.Context, c *columnar.File, wide WideColumns, id plan.SplitID,
	f *textFile) (*openSplit, error) {
	var u unpackedInfo
	write := func(w *bufio.Writer) (err error) {
		u, err = d.unpackSparse(ctx, c, wide, f.path, w)
		return err
	}
	settings := []any{d.policy.labelBits(), wide, d.policy.Keep, d.policy.Spec.Label}
	text, err := d.convertOnce(conversion{id: id, size: f.size, index: &u, settings: settings, write: write})
	if err != nil {
		return nil, err
	}
	return d.openText(ctx, text, u, 0)
}

// columnSource reads the columns of an Arrow or Parquet file, or of a data file of a table.
type columnSource interface {
	Schema() columnar.Schema
	Rows() int64 // of the whole file, or -1 if that is unknown
	ShowTypes()
	ReadLists(field int)
	ReadJSONLists(field int)
	KeepCodes(rows int)
	NextTable(dst *table.Batch, want []int) error
}

// describeColumns returns what a schema says about the columns of a table.
func (hr *headReader) describeColumns(schema columnar.Schema) unpackedInfo {
	u := unpackedInfo{Format: typedFormat.name, Kinds: map[string]string{}, Types: map[string]string{},
		Zones: map[string]string{}, Vectors: map[string]int{}}
	cells := table.NewIndex(schema.Cells)
	for _, f := range schema.Fields {
		u.Schema = append(u.Schema, f.Name)
		u.Types[f.Name] = f.Type
		if zone := f.Zone(); zone != "" {
			u.Zones[f.Name] = zone
		}
		u.Kinds[f.Name] = string(kindOf(f))
		if cells.Has(f.Name) {
			u.Kinds[f.Name] = string(cell.Undecided)
		}
		if f.Categorical && kindOf(f) == cell.AsNumber && hr.policy.rules().Has(compat.TypedCategories) {
			u.Kinds[f.Name] = string(cell.AsCategory)
		}
		if f.Categorical {
			u.Categorical = append(u.Categorical, f.Name)
		}
		if f.Vector {
			u.Vectors[table.VectorOf(f.Name)]++
		} else if f.List == columnar.StringLists {
			u.Tags = append(u.Tags, f.Name)
		}
		if f.Period {
			u.Periods = append(u.Periods, f.Name)
		}
		if f.Unsupported && f.List == columnar.NumberLists || f.Width > 0 {
			f.Type += "; a vector needs {numeric: " + f.Name + "} in data.features"
		}
		if f.Unsupported {
			u.Unread = append(u.Unread, fmt.Sprintf("%s (%s)", table.Quote(f.Name), f.Type))
		}
	}
	u.Declared = hr.policy.declaredTypes(schema)
	return u
}

// kindOf classifies a column of a typed file. Decimals are numeric although they are read as text, to keep all digits.
func kindOf(f columnar.Field) cell.Reading {
	switch {
	case f.Unsupported && f.List == columnar.NumberLists:
		return cell.OfNumberLists
	case f.Unsupported && f.List == columnar.StringLists:
		return cell.OfStringLists
	case f.Width > 0:
		return cell.OfWideVectors
	case f.Unsupported:
		return cell.OfLists
	case f.Bytes:
		return cell.OfBytes
	case f.Index:
		return cell.OfIndex
	case f.IsNumber():
		return cell.AsNumber
	case f.Kind == table.Time:
		return cell.AsTime
	}
	return cell.AsCategory
}

// hint lists the unsupported columns, for the error about a column that is not found.
func (u *unpackedInfo) hint() string {
	if len(u.Unread) == 0 {
		return ""
	}
	return fmt.Sprintf("; columns of unsupported types are not read: %s: store them as numbers, text or timestamps", nameList(u.Unread))
}

// unpackSparse writes libsvm text, with a weight after each label if the file has weights.
func (d *decoder) unpackSparse(ctx context.Context, c *columnar.File, wide WideColumns, path string,
	to io.Writer) (unpackedInfo, error) {
	s := c.Schema()
	u := unpackedInfo{Format: "libsvm", ZeroBased: s.ZeroBased, Columns: s.Columns, Schema: wide.all, Wide: wide}
	if wide.Vector == "" && slices.ContainsFunc(s.Fields, func(f columnar.Field) bool { return f.Name == "exposure" }) {
		return u, param.Errorf(param.Invalid, "%s: the exposure column of sparse rows is not supported: remove it", path)
	}
	base, weighted := sparseText(s)
	u.Weighted = weighted && wide.Vector == ""
	var rows batch.CSR
	var line []byte
	for {
		if ctx.Err() != nil {
			return u, context.Cause(ctx)
		}
		err := c.NextSparse(&rows)
		if errors.Is(err, io.EOF) {
			return u, nil
		}
		if err == nil && rows.FirstRow == 0 {
			err = d.policy.checkLabels(wide, path, rows.Labels)
		}
		if err != nil {
			return u, err
		}
		for i := range rows.Rows() {
			line = libsvm.AppendWeighted(line[:0], &rows, i, base, u.Weighted)
			if x, ok := c.ExactLabel(i); ok && d.policy.labelBits() == 64 {
				line = slices.Replace(line, 0, bytes.IndexAny(line, " \n"), table.AppendNumber(nil, x)...)
			}
			if _, err := to.Write(appendKept(line, c.Kept(), i)); err != nil {
				return u, err
			}
		}
	}
}

// sparseText tells how sparse rows are written as libsvm text.
func sparseText(s columnar.Schema) (base libsvm.Base, weighted bool) {
	base = libsvm.OneBased
	if s.ZeroBased {
		base = libsvm.ZeroBased
	}
	return base, slices.ContainsFunc(s.Fields, func(f columnar.Field) bool { return f.Name == "weight" })
}

// chooseColumns returns the names of a table's columns in the dataset, and the positions of the fields to decode.
// Ignored columns come last, and are not decoded. Both results are nil if no column can be read.
func (p *columnPolicy) chooseColumns(fields []columnar.Field, keys partitionKeys) (chosen []string, want []int) {
	var all []int
	var names, ignored []string
	unused := table.NewIndex(p.ignoredOf(fields, keys))
	for i, f := range fields {
		if !p.selects(f.Name) {
			continue
		}
		if unused.Has(f.Name) || f.Unsupported && p.Spec.Read[f.Name] == cell.AsIgnored {
			ignored = append(ignored, f.Name)
		} else if (!f.Unsupported || p.ShowTypes) && !p.isOptIn(f) {
			all, names = append(all, i), append(names, f.Name)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	for _, n := range p.needed(names, ignored, keys) {
		want, chosen = append(want, all[n]), append(chosen, names[n])
	}
	return append(chosen, ignored...), want
}

// partitionKeys are the columns that a dataset has in the key=value directories of its paths.
type partitionKeys struct {
	names []string // the selected keys below the dataset's path
	outer []string // the keys within and above that path, which are columns only if they are needed
}

// needed returns the positions of the columns that the features use. It returns all if the job does not compile.
func (p *columnPolicy) needed(names, ignored []string, keys partitionKeys) []int {
	known := slices.Concat(names, ignored, keys.names)
	known = append(known, p.neededOuterKeys(keys.outer, known)...)
	var want []int
	if p.Fitted == nil {
		if compiled, err := datastats.Compile(p.specFor(known), known, false, false); err == nil {
			want = compiled.Want()
		}
		// Up to 0.6.0 this column was the label, so it is in the data hashes and transforms of interrupted jobs.
		if i := slices.Index(known, datastats.UnusedLabel(p.Spec, known)); i >= 0 && known[i] != "" && want != nil {
			want = slices.Sorted(slices.Values(append(slices.Clip(want), i)))
		}
	} else if t := p.model(); t != nil {
		if a, err := p.bind(t, known); err == nil {
			want = a.Want()
		}
	}
	var positions []int
	kept := table.NewSpeller(p.Keep, nil)
	for i, name := range names {
		_, wanted := slices.BinarySearch(want, i)
		if wanted || len(want) == 0 || len(kept.Spellings(name)) > 0 || name != "" && name == p.Spec.Group {
			positions = append(positions, i)
		}
	}
	return positions
}

// ignoredOf returns the columns that the job ignores, by name or by a pattern, and has no other use for.
func (p *columnPolicy) ignoredOf(fields []columnar.Field, keys partitionKeys) []string {
	if p.Fitted != nil || !slices.ContainsFunc(p.Spec.Features, func(f job.Feature) bool { return f.Ignore != "" }) {
		return nil
	}
	names := slices.Clone(keys.names)
	for _, f := range fields {
		names = append(names, f.Name)
	}
	if compiled, err := datastats.Compile(p.specFor(names), names, false, false); err == nil {
		label := datastats.UnusedLabel(p.Spec, names) // it is read, for the reason that needed gives
		return slices.DeleteFunc(slices.Clone(compiled.Ignored()), func(name string) bool { return name == label })
	}
	return slices.DeleteFunc(names, func(name string) bool { return !p.ignores(name) })
}
