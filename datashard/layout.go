package datashard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/datastats"
	"parley/internal/param"
	"parley/internal/table"
)

// absent is the position of a column that a file does not have.
const absent = -1

// fileLayout says where the files with one header have the dataset's columns.
type fileLayout struct {
	*fileHeader
	path  string // of the first of these files
	order []int  // the cell of each of the dataset's columns; nil: the same
}

// cell returns the position of one of the dataset's columns in a row, or absent.
func (l *fileLayout) cell(column int) int {
	if l.order != nil {
		column = l.order[column]
	}
	if l.Unpacked.Format == typedFormat.name && column >= l.Cells {
		return absent
	}
	return column
}

// adopt determines the dataset's columns from the header of each file, and checks them against the
// job. Equal headers are one value. fields is nil unless all lines of jsonl files were read. Only the
// first call has an effect.
func (d *Dataset) adopt(ctx context.Context, headers []*fileHeader, fields *jsonFields) error {
	d.adopted.Do(func() {
		var distinct []*fileLayout
		byHeader := map[*fileHeader]*fileLayout{}
		for i, h := range headers {
			if byHeader[h] == nil {
				byHeader[h] = &fileLayout{fileHeader: h, path: d.files[i].path, order: h.Positions}
				distinct = append(distinct, byHeader[h])
			}
			d.layouts = append(d.layouts, byHeader[h])
		}
		if d.adopted.err = d.findColumns(ctx, distinct, fields); d.adopted.err == nil {
			d.adopted.err = d.compile(ctx, distinct)
		}
	})
	return d.adopted.err
}

// findColumns sets the names of the dataset's columns. Partition keys come last.
func (d *Dataset) findColumns(ctx context.Context, layouts []*fileLayout, fields *jsonFields) error {
	if err := d.checkUnpacked(layouts); err != nil {
		return err
	}
	for _, l := range layouts {
		d.ffm, d.sharedIDs = d.ffm || l.FFM, d.sharedIDs || l.SharedIDs
		if len(l.Dropped) > 0 && d.dropped == nil {
			d.dropped = map[string]string{}
		}
		maps.Copy(d.dropped, l.Dropped)
	}
	layouts = slices.DeleteFunc(slices.Clone(layouts), func(l *fileLayout) bool { return l.Blank })
	var err error
	switch {
	case len(layouts) == 0:
		return noRows(d.files[0].path)
	case d.format.sparse:
		return nil
	case d.format.name == "jsonl":
		err = d.mergeFields(ctx, layouts, fields)
		d.addNames(d.expectedNames())
	case d.unitesColumns(layouts):
		d.uniteColumns(layouts)
	case d.unpacked.Format != "":
		err = d.mergeColumns(layouts)
	default:
		err = d.matchColumns(layouts)
	}
	if err != nil {
		return err
	}
	return d.addKeys()
}

// compile checks the columns against what the job asks for.
func (d *Dataset) compile(ctx context.Context, layouts []*fileLayout) (err error) {
	if err := d.checkSelected(layouts); err != nil {
		return err
	}
	if d.source.Vocab != "" {
		if err := d.readVocabulary(ctx); err != nil {
			return err
		}
	}
	if d.source.Fitted != nil || d.source.Like != nil {
		return nil
	}
	if d.plan, err = datastats.Compile(d.source.Spec, d.names, d.format.sparse, d.hashed() > 0); err != nil {
		return param.Errorf(param.Invalid, "%s: %w%s", d.source.Path, err, d.unpacked.hint()+d.unreadHint())
	}
	return nil
}

// matchColumns checks that text files have the columns of the first one, in any order.
func (d *Dataset) matchColumns(layouts []*fileLayout) error {
	d.names, d.separator = slices.Clip(layouts[0].Names), cmp.Or(d.stored.comma, layouts[0].Dialect.Comma)
	for _, l := range layouts[1:] {
		order, err := orderOf(l.Names, d.names, layouts[0].path)
		if err != nil {
			return param.Errorf(param.Invalid, "%s:%d: %w", l.path, l.Blanks+1, err)
		}
		if order == nil {
			continue
		}
		for i, name := range order {
			order[i] = l.cell(name)
		}
		l.order = order
	}
	return nil
}

// mergeColumns makes one table of typed files. A file may lack columns that another has, as parts do
// that were written before a column was added: it has no values there. But one file must have all
// columns, so that a renamed column is not taken for two.
func (d *Dataset) mergeColumns(layouts []*fileLayout) error {
	widest := widestOf(layouts)
	all := table.NewIndex(widest.Unpacked.Schema)
	for _, l := range layouts {
		if slices.ContainsFunc(l.Unpacked.Schema, func(name string) bool { return !all.Has(name) }) {
			if _, err := orderOf(l.Unpacked.Schema, widest.Unpacked.Schema, widest.path); err != nil {
				return param.Errorf(param.Invalid, "%s: %w", l.path, err)
			}
		}
		d.addNames(l.Names)
	}
	for _, l := range layouts {
		if slices.Equal(l.Names, d.names) {
			continue
		}
		l.order = make([]int, len(d.names))
		own := table.NewIndex(l.Names)
		for k, name := range d.names {
			l.order[k] = own.Of(name) // absent if it is not there
		}
	}
	return nil
}

// widestOf returns the first of the layouts whose schema has the most columns.
func widestOf(layouts []*fileLayout) *fileLayout {
	return slices.MaxFunc(layouts, func(a, b *fileLayout) int { return len(a.Unpacked.Schema) - len(b.Unpacked.Schema) })
}

// addNames adds names that are new.
func (d *Dataset) addNames(names []string) {
	known := table.NewIndex(d.names)
	for _, name := range names {
		if !known.Has(name) {
			known[name], d.names = len(d.names), append(d.names, name)
		}
	}
}

// addKeys makes columns of the partition directories.
func (d *Dataset) addKeys() error {
	keys := d.keyNames
	for _, key := range keys {
		if slices.Contains(d.names, key) {
			return param.Errorf(param.Invalid, "%s: the partition key %s is also the name of a column: rename one of them", d.files[0].path, table.Quote(key))
		}
	}
	d.names, d.keys = append(d.names, keys...), len(keys)
	return nil
}

// orderOf returns where a file has each of the columns, nil if all are where the
// first file has them.
func orderOf(names, want []string, first string) ([]int, error) {
	if slices.Equal(names, want) {
		return nil, nil
	}
	order, index := make([]int, len(want)), table.NewIndex(names)
	for i, name := range want {
		if order[i] = index.Of(name); order[i] < 0 {
			return nil, fmt.Errorf("has no column %s, which %s has: all files must have the same columns (this one has %s)", table.Quote(name), first, nameList(names))
		}
	}
	if len(names) != len(want) {
		return nil, fmt.Errorf("has %d columns and %s has %d: all files must have the same columns", len(names), first, len(want))
	}
	return order, nil
}

// nameList names some columns for a message.
func nameList(names []string) string {
	const most = 20
	text := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		text += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return text
}

// noCells is a column without values.
func noCells(rows int) table.Column {
	return table.Column{Start: make([]uint32, rows), End: make([]uint32, rows), Missing: slices.Repeat([]bool{true}, rows)}
}
