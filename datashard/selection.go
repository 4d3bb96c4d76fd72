package datashard

import (
	"context"
	"slices"
	"strings"

	"parley/datashard/connector/lake"
	"parley/internal/linalg/buffer"
)

// Selection is the files of a dataset that the caller has chosen, such as a segment of a stream. It has
// either objects or a table.
type Selection struct {
	// Objects are read in this order. The key=value directories in their names after Root are partition
	// keys. The dataset closes them.
	Objects []Object
	Root    string
	// Table has some data files of the table in Directory.
	Table     *lake.Table
	Directory lake.Directory
}

// ListSelection is List for given files. The source's path only names the dataset in messages.
func ListSelection(ctx context.Context, source Source, options Options, files Selection) (*Listing, error) {
	l, err := newListing(source, options)
	if err != nil {
		return nil, err
	}
	l.files = buffer.Map(files.Objects, func(o Object) fileLocation { return locationOf(o, files.Root) })
	if err := l.prepareSelection(ctx, files); err != nil {
		closeLocations(l.files)
		return nil, err
	}
	return l, nil
}

func (l *Listing) prepareSelection(ctx context.Context, files Selection) (err error) {
	if files.Table != nil {
		l.source.Format, l.stored = "parquet", formatNamed("parquet")
		t := *files.Table // a condition changes it
		t.Parts = slices.Clone(t.Parts)
		l.lake, err = newLakeTable(&t, files.Directory, lakeQuery{path: l.source.Path, where: l.source.Where})
		if err == nil {
			l.files = lakeLocations(l.lake)
		}
		return err
	}
	if len(l.files) == 0 {
		return noRows(l.source.Path)
	}
	found, err := sameKeys(l.files)
	if err != nil {
		return err
	}
	l.files = found
	return l.prepare(ctx, nil)
}

// locationOf returns the location of an object, with the partition keys of the directories below root.
func locationOf(o Object, root string) fileLocation {
	p := fileLocation{path: o.Name(), object: o, empty: o.Size() == 0 && !o.Sequential()}
	if !o.Sequential() {
		p.stored = o.Size()
	}
	p.keys, p.values = hiveKeys(strings.TrimPrefix(p.path, root))
	return p
}

// TableAt returns the directory and the kind ("Delta" or "Iceberg") of the table at a path, or nil if there is none.
func TableAt(ctx context.Context, path string, options Options) (dir lake.Directory, kind string, err error) {
	found, err := lakeAt(ctx, path, options.access())
	if found == nil || err != nil {
		return nil, "", err
	}
	return found.Directory, found.kind, nil
}
