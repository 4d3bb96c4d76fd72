// Package iceberg reads the metadata of an Iceberg table, in format versions 1 to 3, to find the
// files and rows of one snapshot (https://iceberg.apache.org/spec).
//
// Read is the only entry point. datashard calls it. The package has no state.
package iceberg

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/datashard/connector/lake"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Read returns a snapshot of the table in a directory. Errors are Invalid or Corrupt, and those of
// the directory.
func Read(ctx context.Context, folder lake.Directory, want lake.VersionSelector) (*lake.Table, error) {
	m, warnings, err := find(ctx, folder, want.Records)
	if err != nil {
		return nil, err
	}
	s, columns, err := m.choose(want)
	if err != nil {
		return nil, err
	}
	t := &lake.Table{Kind: "Iceberg", Records: m.path, Warnings: warnings}
	if t.Columns, err = m.columns(columns); err != nil {
		return nil, err
	}
	t.PartitionedBy, t.Unordered = m.partitionKey(t.Columns)
	if s != nil {
		t.Version = s.ID
		r := snapshotReader{metadata: m, folder: folder, table: t, bounds: want.Known}
		if err := r.read(ctx, s); err != nil {
			return nil, err
		}
	}
	return t, t.Finish(folder.Name())
}

// choose returns the snapshot that is wanted, nil for a table without one, and the id of the
// schema that goes with it.
func (m *metadata) choose(want lake.VersionSelector) (*snapshot, int, error) {
	id := m.Current
	ref, named := m.Refs[want.Name]
	switch {
	case named:
		id = ref.ID
	case want.Name != "":
		return nil, 0, param.Errorf(param.Invalid, "%s: the Iceberg table has no branch or tag %s: it has %s", m.folder, want.Name, cmp.Or(strings.Join(slices.Sorted(maps.Keys(m.Refs)), ", "), "none"))
	case want.Version != nil:
		id = *want.Version
	case want.AsOf != nil:
		if id = m.asOf(*want.AsOf); id < 0 {
			return nil, 0, param.Errorf(param.Invalid, "%s: the Iceberg table has no snapshot from %s or before: the snapshots are %s", m.folder, time.UnixMilli(*want.AsOf).UTC().Format(time.RFC3339), m.list())
		}
	case id <= 0: // nothing was ever written
		return nil, m.SchemaID, nil
	}
	i := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return s.ID == id })
	if i < 0 {
		return nil, 0, param.Errorf(param.Invalid, "%s: the Iceberg table has no snapshot %d: the snapshots are %s", m.folder, id, m.list())
	}
	s := &m.Snapshots[i]
	// A branch is read with the table's current schema, and a tag or an older version with that of its snapshot.
	if want.Version == nil && want.AsOf == nil && ref.Type != "tag" || s.SchemaID == nil {
		return s, m.SchemaID, nil
	}
	return s, *s.SchemaID, nil
}

// asOf returns the id of the snapshot that was the current one at a time, or -1.
func (m *metadata) asOf(at int64) int64 {
	id := int64(-1)
	for _, entry := range m.Log { // in the order of their times
		if entry.Time <= at {
			id = entry.ID
		}
	}
	return id
}

// list names the snapshots with their times, for messages.
func (m *metadata) list() string {
	all := buffer.Map(m.Snapshots, func(s snapshot) string {
		return strconv.FormatInt(s.ID, 10) + " (" + time.UnixMilli(s.Time).UTC().Format("2006-01-02T15:04:05.000Z") + ")"
	})
	return cmp.Or(lake.Nearest(all), "none")
}

// relative converts an absolute path from the metadata to one relative to the table's directory, so that a table can
// still be read after it was moved. A path outside the table is returned unchanged.
func (m *metadata) relative(path string) string {
	scheme, rest := lake.Scheme(path)
	from, location := lake.Scheme(m.origin())
	if below, ok := strings.CutPrefix(rest, strings.TrimRight(location, "/")+"/"); ok && scheme == from && location != "" {
		return strings.TrimLeft(below, "/")
	}
	return path
}

// origin returns the path that the directory had when the metadata file was written, "" if that is not
// known. It is the location of the table, unless the table keeps its metadata elsewhere.
func (m *metadata) origin() string {
	elsewhere := strings.TrimRight(m.Options["write.metadata.path"], "/")
	if !strings.HasPrefix(m.path, metadataDir+"/") { // the directory is that of the file itself
		return elsewhere
	}
	if above, ok := strings.CutSuffix(elsewhere, "/"+metadataDir); ok {
		return above
	}
	return m.Location
}
