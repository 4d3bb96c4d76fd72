package stage

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/hbase"
	"parley/datashard/connector/store/kudu"
	"parley/datashard/connector/store/mongodb"
	"parley/datashard/connector/store/neo4j"
	"parley/datashard/connector/store/postgres"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
)

// readers open the tables of stores, by the scheme of their address.
var readers = map[string]func(context.Context, store.Request) (store.Table, error){
	"postgres": postgres.Open, "postgresql": postgres.Open,
	"kudu":  kudu.Open,
	"hbase": hbase.Open, "hbase+s": hbase.Open,
	"mongodb": mongodb.Open, "mongodb+srv": mongodb.Open,
	"neo4j": neo4j.Open, "neo4j+s": neo4j.Open,
}

// Open opens a table of a store.
func Open(ctx context.Context, r store.Request) (store.Table, error) {
	scheme, _, _ := strings.Cut(r.URL.Full(), "://")
	open := readers[scheme]
	if open == nil {
		return nil, param.Errorf(param.Invalid, "%s:// is not a supported database", scheme)
	}
	return open(ctx, r)
}

// versionedTable is a store.Table that can tell whether its rows have changed: equal non-empty versions mean equal
// rows.
type versionedTable interface{ Version() string }

// Write reads a table of a store in parts, and writes them to a directory, which appears when it is
// complete. tell may be nil.
func Write(ctx context.Context, r store.Request, f *OutputDir, tell Progress) (_ *Manifest, err error) {
	defer f.Drop()
	t, err := Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	return fill(ctx, t, r, f, tell)
}

// fill writes all of a directory.
func fill(ctx context.Context, t store.Table, r store.Request, f *OutputDir, tell Progress) (*Manifest, error) {
	if tell == nil {
		tell = func(int64) {}
	}
	rows, err := Extract(ctx, t, f, tell)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Source: SourceOf(&r), Schema: ColumnsOf(t.Schema()), Rows: rows}
	if s := t.Snapshot(); s != "" {
		m.Snapshot = &s
	}
	if v, ok := t.(versionedTable); ok {
		m.Version = v.Version()
	}
	return m, f.End(ctx, m)
}

// SourceOf says in a manifest what was read.
func SourceOf(r *store.Request) Source {
	return Source{Path: store.AddressOf(r.URL), Table: r.Table, Query: r.Query, Select: r.Select, Where: r.Where, Order: r.Order}
}

// Area is a staging area: a directory that all trainers can read, for rows extracted from
// databases.
type Area struct {
	Dir string // or the s3:// URL of a directory
	// Limit bounds the size of the directory in bytes. The least recently used data is evicted first.
	Limit int64
	// Open returns the object store at a URL. It is only needed if Dir is a URL.
	Open func(url string) (checkpoint.Store, error)
	// Temp is the local directory for files that are to be uploaded to Dir. Empty means os.TempDir().
	Temp string
}

// Ensure returns a directory with the current rows of a store. It reuses an earlier directory if the store reports that
// the rows have not changed since.
func (p Area) Ensure(ctx context.Context, r store.Request) (folder string, m *Manifest, err error) {
	t, err := Open(ctx, r)
	if err != nil {
		return "", nil, err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	version := ""
	if v, ok := t.(versionedTable); ok {
		version = v.Version()
	}
	if p.isRemote() {
		return p.ensureRemote(ctx, t, r, version)
	}
	key := keyOf(&r)
	if version != "" {
		if folder, m := find(p.Dir, key, version); m != nil {
			now := time.Now()
			return folder, m, os.Chtimes(folder, now, now)
		}
	}
	mode, err := p.create()
	if err != nil {
		return "", nil, err
	}
	Sweep(p.Dir)
	folder = filepath.Join(p.Dir, key+"-"+rand.Text()[:8]) // two jobs may write the same rows at once
	f, err := NewOutputDir(folder, false, mode)
	if err != nil {
		return "", nil, err
	}
	defer f.Drop()
	if m, err = fill(ctx, t, r, f, nil); err == nil {
		p.trim(folder)
	}
	return folder, m, err
}

// keyOf names what is read of a store.
func keyOf(r *store.Request) string {
	text, _ := json.Marshal(SourceOf(r)) // plain values
	return fmt.Sprintf("%x", sha256.Sum256(text))[:12]
}

// find returns the directory with a version of some rows, if it is there.
func find(dir, key, version string) (string, *Manifest) {
	folders, _ := filepath.Glob(filepath.Join(dir, key+"-*")) // a malformed pattern matches nothing
	for _, folder := range slices.Backward(folders) {
		if m, err := ReadManifest(folder); err == nil && m.Version == version {
			return folder, m
		}
	}
	return "", nil
}

// ReadManifest reads the manifest of a directory.
func ReadManifest(folder string) (*Manifest, error) {
	text, err := os.ReadFile(filepath.Join(folder, ManifestFile))
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	return m, json.Unmarshal(text, m)
}
