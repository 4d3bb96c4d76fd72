package datashard

import (
	"context"
	"errors"
	"slices"
	"strings"

	"parley/datashard/lake"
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
func ListSelection(ctx context.Context, source Source, options Options, files Selection) (*Dataset, error) {
	if err := source.checkFormat(); err != nil {
		return nil, err
	}
	var found []fileLocation
	for _, o := range files.Objects {
		found = append(found, locationOf(o, files.Root))
	}
	d := newDataset(ctx, source, options.withDefaults(), found)
	if err := d.prepareSelection(ctx, files); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Dataset) prepareSelection(ctx context.Context, files Selection) (err error) {
	if files.Table != nil {
		d.source.Format, d.stored = "parquet", formats["parquet"]
		t := *files.Table // a condition changes it
		t.Parts = slices.Clone(t.Parts)
		d.files, err = d.useLake(&t, files.Directory)
		return err
	}
	if len(d.files) == 0 {
		return noRows(d.source.Path)
	}
	found, err := sameKeys(d.files)
	if err != nil {
		return err
	}
	d.files = found
	return d.prepare(ctx, nil)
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

// TableAt returns the directory and the kind ("Delta" or "Iceberg") of the table at a path, or nil if the
// path is no table.
func TableAt(ctx context.Context, path string, options Options) (dir lake.Directory, kind string, err error) {
	found, err := lakeAt(ctx, path, &options)
	if found == nil || err != nil {
		return nil, "", err
	}
	return found.Directory, found.kind, nil
}
