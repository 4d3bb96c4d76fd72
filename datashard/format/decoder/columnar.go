package decoder

import (
	"bufio"
	"context"
	"slices"

	"parley/datashard/columnuse"
	"parley/datashard/format"
	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/document"
	"parley/datashard/format/fileheader"
	"parley/datashard/location"
	"parley/datashard/rawfile"
	"parley/datashard/rowfilter"
	"parley/datashard/rowhash"
	"parley/datashard/rowindex"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
)

// openColumnar decodes a split of an Arrow or Parquet file.
func (d *Decoder) openColumnar(ctx context.Context, f *rawfile.File, id plan.SplitID) (*rowindex.OpenSplit, error) {
	c, err := d.Stored.Columnar(f.Random(), f.Size, f.Path)
	if err != nil {
		return nil, err
	}
	defer c.Close() // read only
	if runs := d.Files[id.File].Runs; runs != nil {
		c.Only(runs)
	}
	wide := d.Policy.ReadWide(c)
	if !c.Schema().Sparse {
		if s, err := d.openWideStrings(ctx, c, id, f); s != nil || err != nil {
			return s, err
		}
	}
	if id.ByRows && !c.Schema().Sparse {
		first := func(part int) int64 { return c.Rows() * int64(part) / int64(id.Parts) }
		c.OnlyPart(columnar.Run{From: first(id.Part), To: first(id.Part + 1)})
	} else if id.Parts > 1 && (c.Schema().Sparse || !c.Restrict(id.Part, id.Parts)) {
		return nil, rowindex.ErrUndivided
	}
	if c.Schema().Sparse && d.Where != nil {
		return nil, rowfilter.NoColumnsError(f.Path)
	}
	if c.Schema().Sparse {
		return d.openSparse(ctx, c, wide, id, f)
	}
	s, err := d.openFiltered(ctx, c, id, f.Size)
	if err == nil && id.Part > 0 { // the header counts toward the size only once, in the first split
		s.Table.Scan.Bytes -= int64(len(csv.Header(s.Header.Names, ',')))
	}
	return s, err
}

// openFiltered is openTable for the rows of a file that match, with the lists that the source asks for.
func (d *Decoder) openFiltered(ctx context.Context, c columnar.Source, id plan.SplitID,
	size int64) (*rowindex.OpenSplit, error) {
	renamed, err := d.Policy.Respelled(c, d.Files[id.File].Path)
	if err != nil {
		return nil, err
	}
	if d.Stored.Name != job.Documents { // the columns of documents have fixed names
		c = renamed
	}
	c, err = d.withLists(ctx, c)
	if err != nil {
		return nil, err
	}
	if d.Where == nil {
		return d.openTable(ctx, c, id, size)
	}
	return d.openTable(ctx, d.whereFilter().Table(&d.Files[id.File], c), id, size)
}

// openTable decodes the needed columns of a table. size is that of its file.
func (d *Decoder) openTable(ctx context.Context, c columnar.Source, id plan.SplitID,
	size int64) (*rowindex.OpenSplit, error) {
	if d.Policy.ShowTypes {
		c.ShowTypes()
	}
	chosen, err := d.columnsOf(c.Schema(), d.Files[id.File].Path)
	if err != nil {
		return nil, err
	}
	s := &rowindex.OpenSplit{Header: chosen.header}
	want := chosen.want
	t := rowindex.TableLayout{Header: s.Header, Want: want, Rows: d.rowsPerBlock(c, size, len(want)),
		Numbers: rowhash.AsShortestText}
	if d.LocalHash || d.Policy.ShowTypes || d.Policy.Spec.Rules.Has(compat.BinaryNumbers) {
		t.Numbers = rowhash.LongAsBits
		if d.LocalHash || slices.ContainsFunc(want, func(i int) bool { return chosen.schema.Fields[i].Vector }) {
			t.Numbers = rowhash.AllAsBits
		}
	}
	index := new(rowindex.TableIndex)
	// The length of long blocks follows the size of the dataset, but any length will do. It stays out of the key, so
	// that a file is found again when others come and go.
	s.Data, err = d.convertOnce(conversion{id: id, size: size, index: index,
		settings: []any{s.Header, want, d.Policy.ShowTypes, t.Numbers, t.Rows > format.BlockRows},
		write:    func(w *bufio.Writer) error { return index.Write(ctx, c, t, w) }})
	if err != nil {
		return nil, err
	}
	s.Table = index.Split(s)
	s.Filtered = index.Filter
	return s, nil
}

// rowsPerBlock returns the most rows of a block of a file with the given size, of which some columns are read. No
// result depends on it.
func (d *Decoder) rowsPerBlock(c columnar.Source, size int64, columns int) int {
	const (
		mostCells       = 1 << 20 // of a block
		mostStoredBytes = 4 << 20 // that its rows take in the file
		leastBlocks     = 64      // in the whole dataset
	)
	// Under older rules, the hash of a long integer depends on the others in its window of the file.
	if !d.InOrder || !d.Policy.Spec.Rules.Has(compat.BinaryNumbers) || c.Rows() <= 0 || size <= 0 {
		return format.BlockRows
	}
	rowBytes := float64(size) / float64(c.Rows())
	allRows := float64(d.storedBytes()) / rowBytes
	if allRows < plan.CodedRows {
		return format.BlockRows
	}
	return max(format.BlockRows, min(format.LongBlockRows, mostCells/columns, int(mostStoredBytes/rowBytes),
		int(allRows/leastBlocks)))
}

// chosenColumns is what is decoded of the files with one schema. It is immutable.
type chosenColumns struct {
	schema columnar.Schema
	header *fileheader.Header
	want   []int
}

// columnsOf chooses the columns of a file, unless the last one had the same schema. For a small file, that would take
// longer than decoding it, and its own header would be larger than its rows.
func (d *Decoder) columnsOf(schema columnar.Schema, path string) (*chosenColumns, error) {
	c := d.lastColumns.Load()
	if c != nil && slices.Equal(c.schema.Fields, schema.Fields) && slices.Equal(c.schema.Cells, schema.Cells) {
		return c, nil
	}
	u := d.heads.DescribeColumns(schema)
	names, want := d.Policy.ChooseColumns(schema.Fields, d.Keys)
	if len(names) == 0 && len(d.Policy.Select) > 0 {
		return nil, u.Lacks(path, d.Policy.Select[0])
	}
	if len(names) == 0 {
		return nil, param.Errorf(param.Invalid, "%s: has no numeric, text or timestamp column%s", path, u.Hint())
	}
	h := &fileheader.Header{Names: names, Cells: len(want), Unpacked: u}
	d.measuring.Lock()
	h.TextVectors = d.inStrings
	d.measuring.Unlock()
	c = &chosenColumns{schema, h, want}
	d.lastColumns.Store(c)
	return c, nil
}

// openDocuments decodes a group of documents.
func (d *Decoder) openDocuments(ctx context.Context, id plan.SplitID) (*rowindex.OpenSplit, error) {
	group := &d.Files[id.File]
	names := buffer.Map(group.Documents, func(f location.Document) string { return f.Name })
	read := func(i int) ([]byte, error) { return location.ReadDocument(ctx, group.Documents[i].File, d.Access) }
	paths := buffer.Map(group.Documents, func(f location.Document) string { return f.Path })
	r := document.NewReader(names, paths, read, d.Encoding, d.Progress)
	s, err := d.openFiltered(ctx, r, id, group.Stored)
	if err != nil {
		return nil, err
	}
	s.Header = new(*s.Header) // it was shared with the other groups
	s.Header.Notes, s.Header.Rowless = r.Summary()
	s.Table.Scan.Header = s.Header
	return s, nil
}

// ParquetParts returns into how many of the wanted parts a Parquet file can be divided. They are whole row groups,
// unless byRows is set, which mayCutGroups allows. A file that cannot be opened has a single part: the scan reports its
// error.
func ParquetParts(ctx context.Context, f *rawfile.File, policy *columnuse.Policy, wanted int,
	mayCutGroups bool) (parts int, byRows bool) {
	c, err := columnar.OpenPart(f.Random(), f.Size, f.Path)
	if err != nil {
		return 1, false
	}
	defer c.Close() // read only
	if policy.HasSparseRows(c) || policy.HasWideStrings(ctx, c) {
		return 1, false
	}
	// Under older rules, the hash of a long integer depends on the rows that are read with it.
	if mayCutGroups && policy.Rules().Has(compat.BinaryNumbers) && dividesRowGroups(c, wanted) {
		return wanted, true
	}
	return max(1, min(wanted, c.RowGroups())), false
}

// dividesRowGroups reports whether a Parquet file has too few row groups for its parts, and can be divided by rows.
// That excludes files with vectors, which cannot be skipped.
func dividesRowGroups(c *columnar.File, parts int) bool {
	hasVectors := slices.ContainsFunc(c.Schema().Fields, func(f columnar.Field) bool { return f.List.HasNumbers() })
	return 2*c.RowGroups() <= parts && c.Rows() >= int64(parts) && !hasVectors
}
