package iceberg

import (
	"context"
	"slices"
	"sync"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"parley/datashard/connector/lake"
	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// deleteIndex holds the delete files of a snapshot. Each is read once, when a data file first needs it, and concurrent
// readers wait for that read. It uses the context with which the table was opened.
type deleteIndex struct {
	vectors    map[string]*manifestEntry // deletion vectors, by the path of their data file
	positional []*positionDeleteFile
	equality   []*equalityDeleteFile
	r          *snapshotReader
}

// A deleteFile is a file of deletes, which is read once, when a data file first needs it.
type deleteFile[T any] struct {
	*manifestEntry
	read func() (T, error)
}

type positionDeleteFile = deleteFile[map[string]*roaring64.Bitmap] // deletes rows by data file and position
type equalityDeleteFile = deleteFile[*lake.EqualityDeletes]        // deletes rows by value

func (r *snapshotReader) deletesOf(ctx context.Context) (*deleteIndex, error) {
	d := &deleteIndex{vectors: map[string]*manifestEntry{}, r: r}
	for i := range r.deletes {
		f := &r.deletes[i]
		if f.Int(fileContent) == positionalFile && f.Text(fileFormat) == "PUFFIN" {
			of := r.relative(f.Text(fileReferenced))
			if other := d.vectors[of]; other != nil {
				return nil, param.Errorf(param.Corrupt, "%s: the Iceberg table has two deletion vectors for %s: repair it with the tool that writes it", r.metadata.folder, of)
			}
			d.vectors[of] = f
			continue
		}
		if err := f.check(r.metadata.folder); err != nil {
			return nil, err
		}
		switch f.Int(fileContent) {
		case positionalFile:
			d.positional = append(d.positional, &positionDeleteFile{f, sync.OnceValues(func() (map[string]*roaring64.Bitmap, error) { return r.positions(ctx, f) })})
		case equalityFile:
			d.equality = append(d.equality, &equalityDeleteFile{f, sync.OnceValues(func() (*lake.EqualityDeletes, error) { return r.equal(ctx, f) })})
		default:
			return nil, param.Errorf(param.Invalid, "%s: the Iceberg table has delete files of the unknown type %d: export its rows as Parquet with the tool that writes the table", r.metadata.folder, f.Int(fileContent))
		}
	}
	return d, nil
}

// of returns a function that loads the deleted rows of a data file, or nil if no delete file applies to it.
func (d *deleteIndex) of(data *manifestEntry) func(context.Context) (lake.Deletes, error) {
	vector := d.vectors[data.path]
	var at []*positionDeleteFile
	if vector == nil { // a deletion vector replaces all position delete files
		for _, p := range d.positional {
			of := p.Text(fileReferenced)
			if p.sequence >= data.sequence && p.spec == data.spec && p.partition == data.partition && (of == "" || d.r.relative(of) == data.path) {
				at = append(at, p)
			}
		}
	}
	var equal []*equalityDeleteFile
	for _, e := range d.equality {
		if e.sequence > data.sequence && (e.partition == "" || e.spec == data.spec && e.partition == data.partition) {
			equal = append(equal, e)
		}
	}
	if vector == nil && len(at)+len(equal) == 0 {
		return nil
	}
	return func(ctx context.Context) (found lake.Deletes, err error) {
		if vector != nil {
			if found.At, err = d.r.vector(ctx, vector); err != nil {
				return found, err
			}
		}
		for _, p := range at {
			sets, err := p.read()
			if err != nil {
				return found, err
			}
			if set := sets[data.path]; set != nil && found.At == nil {
				found.At = set
			} else if set != nil {
				found.At = roaring64.Or(found.At, set) // not in place: the bitmaps are shared
			}
		}
		for _, e := range equal {
			keys, err := e.read()
			if err != nil {
				return found, err
			}
			found.Equal = append(found.Equal, keys)
		}
		return found, nil
	}
}

// vector reads a deletion vector from its Puffin file. The manifest says where it is there.
func (r *snapshotReader) vector(ctx context.Context, f *manifestEntry) (*roaring64.Bitmap, error) {
	data, name, err := lake.ReadRange(ctx, r.folder, f.path, f.Int(fileOffset), f.Int(fileSize), "the table metadata")
	if err != nil {
		return nil, err
	}
	set, err := lake.ReadVector(data, true)
	if err != nil {
		return nil, param.Errorf(param.KindOf(err), "%s: %w", name, err)
	}
	return set, nil
}

// The columns of files of positional deletes.
const (
	deletedPath     = 2147483546
	deletedPosition = 2147483545
)

// positions reads a file of positional deletes.
func (r *snapshotReader) positions(ctx context.Context, f *manifestEntry) (map[string]*roaring64.Bitmap, error) {
	file, err := r.folder.Open(ctx, f.path)
	if err != nil {
		return nil, lake.Missing(r.metadata.folder, f.path, err)
	}
	defer file.Close() // read only
	c, err := columnar.OpenPart(file, file.Size(), file.Name())
	if err != nil {
		return nil, err
	}
	defer c.Close() // read only
	want := []int{-1, -1}
	for i, field := range c.Schema().Fields {
		switch {
		case field.ID == deletedPath || field.ID == 0 && field.Name == "file_path":
			want[0] = i
		case field.ID == deletedPosition || field.ID == 0 && field.Name == "pos":
			want[1] = i
		}
	}
	if slices.Contains(want, -1) {
		return nil, param.Errorf(param.Corrupt, "%s: lacks a required column of position deletes: copy it again", file.Name())
	}
	sets := map[string]*roaring64.Bitmap{}
	var b table.Batch
	for read := int64(0); read < c.Rows(); read += int64(b.Rows) {
		if err := c.NextTable(&b, want); err != nil {
			return nil, err
		}
		last, set := "", (*roaring64.Bitmap)(nil)
		for row := range b.Rows {
			if path := b.Columns[0].Cell(row); set == nil || string(path) != last {
				last = string(path)
				at := r.relative(last)
				if set = sets[at]; set == nil {
					set = roaring64.New()
					sets[at] = set
				}
			}
			if b.Columns[1].Kind != table.Number || b.Columns[1].Numbers[row] < 0 {
				return nil, param.Errorf(param.Corrupt, "%s: has an invalid row position: copy it again", file.Name())
			}
			set.Add(uint64(b.Columns[1].Numbers[row]))
		}
	}
	return sets, nil
}

// equal reads a file of deletes by value.
func (r *snapshotReader) equal(ctx context.Context, f *manifestEntry) (*lake.EqualityDeletes, error) {
	names, err := r.names()
	if err != nil {
		return nil, err
	}
	ids, _ := f.Record[fileEquality].([]any)
	var columns []lake.Column
	for _, id := range ids {
		c, ok := r.columnOf(id, names)
		if !ok {
			return nil, param.Errorf(param.Invalid, "%s: the Iceberg table has equality deletes on a nested or unknown column (field id %v): this is not supported, so rewrite the table (rewrite_data_files)", r.metadata.folder, id)
		}
		columns = append(columns, c)
	}
	file, err := r.folder.Open(ctx, f.path)
	if err != nil {
		return nil, lake.Missing(r.metadata.folder, f.path, err)
	}
	defer file.Close() // read only
	return lake.NewEqualityDeletes(file, columns)
}

// columnOf returns the column with a field id: from the table's schema, or else from the newest schema that has it.
func (r *snapshotReader) columnOf(id any, names map[int][]string) (c lake.Column, ok bool) {
	for _, c := range r.table.Columns {
		if int64(c.ID) == id {
			return c, true
		}
	}
	for _, s := range slices.Backward(r.Schemas) {
		for _, f := range s.Fields {
			if int64(f.ID) == id {
				return f.column(names), true
			}
		}
	}
	return c, false
}
