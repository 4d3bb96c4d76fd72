package datashard

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// measuredElements is how many elements of lists, from the beginning of a dataset, decide the length of its vectors.
// Since that does not depend on the files, all of them get the same columns. A list counts for at most 100, so these
// are 1,000 long lists, and enough short ones to find the rare baskets with more items.
const measuredElements = 100_000

// withLists makes the lists of a file readable, as far as the source asks for them. Jobs that do not name a list leave
// it out, as they always have, except for Spark's vectors.
func (d *decoder) withLists(ctx context.Context, c columnSource) (columnSource, error) {
	inStrings, err := d.measureStrings(ctx, c.Schema().Fields)
	if err != nil {
		return nil, err
	}
	return withLists(c, func(f columnar.Field) (listUse, error) {
		if d.policy.keepsLists(f.Name) {
			return listUse{json: f.List != 0}, nil
		}
		length := d.policy.model().VectorLength(f.Name)
		if length == 0 && inStrings.Lengths[f.Name] > 0 && d.policy.wantsVector(f.Name) {
			length = inStrings.Lengths[f.Name]
		}
		if length > 0 || f.List == 0 {
			return listUse{length: length}, nil
		}
		named := f.List == columnar.SparkVectors || d.policy.asksFor(f.Name)
		if !named && !d.policy.explores(f.Name) {
			return listUse{}, nil
		}
		if f.List == columnar.StringLists {
			ofModule := d.policy.Spec.Module != nil // whose fit then says what the column needs
			return listUse{tags: !ofModule, json: ofModule}, nil
		}
		lengths, err := d.measure(ctx, f.Name)
		if length, even := lengths.Usual(); length <= cell.MaxElements && (even || named) {
			return listUse{length: length, tags: length == 0 && f.List == columnar.NullLists && named}, err
		}
		return listUse{}, err
	})
}

// vectorLength decides the same for a field of jsonl whose arrays have some lengths. 0 leaves the field as it is.
func (p *columnPolicy) vectorLength(name string, lengths table.ListLengths) int {
	name = p.speller().Of(name)
	length, even := lengths.Usual()
	if length > 0 && !(even && p.explores(name)) && !p.asksFor(name) {
		length = 0
	}
	return cmp.Or(p.model().VectorLength(name), length)
}

// explores reports whether a profile reads a list that nothing names. One that is ignored must not make rows bad.
func (r *request) explores(list string) bool {
	return r.ShowTypes && r.GivenRead[list] != string(cell.AsIgnored)
}

// asksFor reports whether the job or the model names a list, or some of its elements.
func (p *columnPolicy) asksFor(list string) bool {
	if p.keepsLists(list) {
		return false
	}
	s, is := p.request, namesList(list)
	lists := func(f job.Feature) bool { return f.Ignore == "" && slices.ContainsFunc(f.Columns(), is) }
	if t := p.model(); t != nil && slices.ContainsFunc(t.Inputs(), func(in feature.Input) bool { return is(in.Name) }) {
		return true
	}
	return s.Spec.Mentions(list) && s.Spec.Read[list] != cell.AsIgnored || slices.ContainsFunc(s.Spec.Features, lists) ||
		slices.ContainsFunc(s.Select, is)
}

// asksForNumbers is asksFor for a column of text, which is a vector only if it is named as a number or by its elements.
func (p *columnPolicy) asksForNumbers(list string) bool {
	s, t := p.request, p.model()
	if p.keepsLists(list) || s.Spec.Module.Names(list) {
		return !p.keepsLists(list)
	}
	lists := func(f job.Feature) bool { return f.Numeric != "" && slices.ContainsFunc(f.Columns(), namesList(list)) }
	isElement := func(in feature.Input) bool { return table.VectorOf(in.Name) == list }
	return s.Spec.Read[list] == cell.AsNumber || s.GivenRead[list] == string(cell.AsNumber) ||
		slices.ContainsFunc(s.Spec.Features, lists) || t != nil && slices.ContainsFunc(t.Inputs(), isElement)
}

// namesList returns a function that reports whether a name or a pattern is that of a list or of its elements.
func namesList(list string) func(name string) bool {
	return func(name string) bool { return name == list || name == list+".*" || table.VectorOf(name) == list }
}

// measure counts the first lists of numbers in a column by their length. It reads them once for all files.
func (d *decoder) measure(ctx context.Context, column string) (table.ListLengths, error) {
	d.measuring.Lock()
	defer d.measuring.Unlock()
	if lengths, ok := d.measured[column]; ok {
		return lengths, nil
	}
	m := newListMeter(column)
	for i := 0; i < len(d.files) && !m.done(); i++ {
		read := func(c columnSource) error {
			c, err := d.policy.respelled(c, d.files[i].path)
			if err != nil {
				return err
			}
			return m.read(c)
		}
		if err := errors.Join(context.Cause(ctx), d.readTyped(ctx, d.files[i], read)); err != nil {
			return nil, err
		}
	}
	d.measured[column] = m.lengths
	return m.lengths, nil
}

// readTyped opens a typed file or a data file of a table, and calls read.
func (d *decoder) readTyped(ctx context.Context, p fileLocation, read func(columnSource) error) error {
	if p.part != nil {
		rows, err := d.lake.Open(ctx, d.lake.folder, p.part)
		if err != nil {
			return err
		}
		defer rows.Close() // read only
		return read(rows)
	}
	f, err := d.openPlain(ctx, p, d.watchRows(0))
	if err != nil {
		return err
	}
	defer f.close() // read only
	c, err := d.stored.columnar(f.random(), f.size, f.path)
	if err != nil {
		return err
	}
	defer c.Close() // read only
	return read(c)
}

// listMeter counts the lengths of lists, until it has seen enough of them.
type listMeter struct {
	column  string
	left    int
	lengths table.ListLengths
}

// newListMeter returns a meter for the lists of numbers in a column.
func newListMeter(column string) *listMeter {
	return &listMeter{column: column, left: measuredElements, lengths: table.ListLengths{}}
}

// done reports whether the meter has seen enough lists.
func (m *listMeter) done() bool { return m.left <= 0 }

func (m *listMeter) read(c columnSource) error {
	isList := func(f columnar.Field) bool { return f.Name == m.column && f.List.HasNumbers() }
	field := slices.IndexFunc(c.Schema().Fields, isList)
	for b := new(table.Batch); field >= 0 && m.left > 0; {
		c.ReadLists(field)
		if err := c.NextTable(b, []int{field}); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		for row := 0; row < b.Rows && m.left > 0; row++ {
			if length := len(columnar.Numbers(b.Columns[0].Cell(row))); length > 0 {
				m.lengths[length]++
				m.left -= min(length, 100)
			}
		}
	}
	return nil
}
