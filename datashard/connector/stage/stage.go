// Package stage extracts the rows of a database to Parquet files, which are then read as a dataset.
// The output directory has one file per part, and a manifest that says where the rows come from. It
// appears atomically, when it is complete.
package stage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"parley/datashard/connector/store"
	"parley/datashard/format/columnar"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/dirswap"
)

// ManifestFile is the name of the manifest in a directory.
const ManifestFile = "_manifest.json"

// Manifest describes a staged directory: its schema, its rows and their origin.
type Manifest struct {
	Source   Source  `json:"source"`
	Snapshot *string `json:"snapshot"` // the store's snapshot that was read; null if it has none
	// Version is the store's identifier of the state of the rows, which changes whenever they do. It is empty if the
	// store has none.
	Version string   `json:"version,omitempty"`
	Schema  []Column `json:"schema"`
	Rows    int64    `json:"rows"`
}

// Source says what was read, without any password.
type Source struct {
	Path   string   `json:"path"`
	Table  string   `json:"table,omitempty"`
	Query  string   `json:"query,omitempty"`
	Select []string `json:"select,omitempty"`
	Where  string   `json:"where,omitempty"`
	Order  string   `json:"order,omitempty"`
}

// Column is a column with its type in the files.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// Progress is called with the number of rows written so far.
type Progress func(rows int64)

// progressEvery is the time between two calls of a Progress.
const progressEvery = time.Second

// readConcurrency is how many parts are read at a time. More would only wait for the same processors.
const readConcurrency = 4

// Extract writes the parts of a table to a directory, and returns the number of rows.
func Extract(ctx context.Context, t store.Table, dir *OutputDir, tell Progress) (rows int64, err error) {
	var written atomic.Int64
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(readConcurrency)
	for part := range t.Parts() {
		group.Go(func() error { return writePart(ctx, t, part, dir, &written) })
	}
	go func() {
		for clock.Sleep(ctx, progressEvery) { // ctx ends with group.Wait
			if n := written.Load(); n > 0 {
				tell(n)
			}
		}
	}()
	if err := group.Wait(); err != nil {
		return 0, err
	}
	return written.Load(), nil
}

func writePart(ctx context.Context, t store.Table, part int, dir *OutputDir, written *atomic.Int64) (err error) {
	f, err := dir.Create(part)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	w, err := columnar.NewParquetWriter(f, t.Schema())
	if err != nil {
		return err
	}
	if err := t.Read(ctx, part, func(b *table.Batch) error {
		written.Add(int64(b.Rows))
		return w.Table(b)
	}); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return f.Sync()
}

// OutputDir is a directory that is being written. Its parts stay in a temporary directory until
// End.
type OutputDir struct {
	to, Temporary string
	locked        *os.File
	force         bool
	mode          fs.FileMode      // of its files
	store         checkpoint.Store // the destination, if that is an object store
	shared        bool             // the destination is in an Area, so it needs a usedFile
}

// NewOutputDir starts writing the directory to. If that already has staged data, force must be set to replace it.
// Its files get the given mode.
func NewOutputDir(to string, force bool, mode fs.FileMode) (*OutputDir, error) {
	to = filepath.Clean(to)
	if info, err := os.Stat(to); err == nil && !info.IsDir() {
		return nil, param.Errorf(param.Invalid, "%s: is a file, but the parts need a directory: give another name", to)
	}
	if entries, err := os.ReadDir(to); err == nil && len(entries) > 0 {
		if _, err := ReadManifest(to); err != nil {
			return nil, param.Errorf(param.Invalid, "%s: is a directory with other files: give a new one", to)
		}
		if !force {
			return nil, param.Errorf(param.Invalid, "%s: already exists: give another directory, or --force to replace it", to)
		}
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return nil, param.Errorf(param.Invalid, "%s: cannot be created: %w", to, err)
	}
	temporary, locked, err := newUnfinished(to)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "%s: cannot write to its parent directory: %w", to, err)
	}
	return &OutputDir{to: to, Temporary: temporary, locked: locked, force: force, mode: mode}, admitReaders(temporary, mode)
}

// Create makes the file of a part.
func (f *OutputDir) Create(part int) (*os.File, error) {
	name := filepath.Join(f.Temporary, fmt.Sprintf("part-%05d.parquet", part))
	return os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, f.mode)
}

// End writes the manifest, and puts the directory into its place.
func (f *OutputDir) End(ctx context.Context, m *Manifest) error {
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(f.Temporary, ManifestFile), append(text, '\n'), f.mode); err != nil {
		return err
	}
	if f.store != nil {
		return f.send(ctx)
	}
	if !f.force {
		_ = syscall.Rmdir(f.to) // NewOutputDir accepts an empty directory, but os.Rename does not
		return os.Rename(f.Temporary, f.to)
	}
	return dirswap.Replace(f.Temporary, f.to, strings.TrimSuffix(f.Temporary, unfinished)+"-old"+unfinished)
}

// Drop removes the temporary directory, unless End has moved it into place, and releases its lock.
func (f *OutputDir) Drop() {
	os.RemoveAll(f.Temporary)
	f.locked.Close()
}

// ColumnsOf returns the columns for a manifest.
func ColumnsOf(s columnar.Schema) (all []Column) {
	for _, f := range s.Fields {
		kind := f.Type
		if kind == "" {
			kind = map[table.Kind]string{table.Number: "double", table.Time: "timestamp", table.Text: "string"}[f.Kind]
		}
		all = append(all, Column{f.Name, kind})
	}
	return all
}
