package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/datashard"
	"parley/datashard/connector/stage"
	"parley/datashard/convert"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/access"
)

// removeLeftovers removes and reports the temporary directories that killed runs have left next to a directory.
func removeLeftovers(to string) {
	for _, name := range stage.Sweep(filepath.Dir(filepath.Clean(to))) {
		display.Fprintf(os.Stderr, "removed %s, left over from a killed run: all rows are read again\n", name)
	}
}

// stage writes the rows of a database to a directory of Parquet files.
func (o *convertOptions) stage(ctx context.Context, from, to string) error {
	began := time.Now()
	r := o.store.Request
	r.URL, r.Parts = job.Location(from), o.parts
	remote := storage.Remote()
	defer remote.Close()
	f, err := o.createDirectory(ctx, remote, from, to)
	if err != nil {
		return err
	}
	m, err := stage.Write(ctx, r, f, func(rows int64) { display.Fprintf(os.Stderr, "%d rows\n", rows) })
	if err != nil {
		return err
	}
	if m.Snapshot == nil {
		display.Fprintf(os.Stderr, "%s does not support snapshots: rows written during the read may or may not be included\n", m.Source.Path)
	}
	return o.printParts(m, to, time.Since(began))
}

// createDirectory creates the output directory, which may be in an object store.
func (o *convertOptions) createDirectory(ctx context.Context, remote *node.Remote, from, to string) (*stage.OutputDir, error) {
	if !strings.Contains(to, "://") {
		return stage.NewOutputDir(to, o.force, access.ModeOfCopy(from))
	}
	store, err := remote.Checkpoints(to)
	if err != nil {
		return nil, err
	}
	return stage.NewRemoteOutputDir(ctx, store, to, "", o.force)
}

// splitFiles writes the rows of files to a directory of Parquet files.
func (o *convertOptions) splitFiles(ctx context.Context, from, to string) error {
	began := time.Now()
	source, _, err := o.source(from)
	if err != nil {
		return err
	}
	remote := storage.Remote()
	defer remote.Close()
	d, err := datashard.Open(ctx, source, datashard.Options{Remote: remote, CacheBytes: 64 << 20})
	if err != nil {
		return err
	}
	defer d.Close()
	printWarnings(d.Warnings()...)
	f, err := o.createDirectory(ctx, remote, from, to)
	if err != nil {
		return err
	}
	defer f.Drop()
	result, err := convert.RunParts(ctx, d, from, o.parts, func(part int) (io.WriteCloser, error) { return f.Create(part) })
	if err != nil {
		return err
	}
	m := &stage.Manifest{Source: stage.Source{Path: job.Location(from).String(), Select: o.store.Select}, Schema: stage.ColumnsOf(result.Schema), Rows: result.Rows}
	if err := f.End(ctx, m); err != nil {
		return err
	}
	return o.printParts(m, to, time.Since(began))
}

func (o *convertOptions) printParts(m *stage.Manifest, to string, took time.Duration) error {
	if strings.Contains(to, "://") { // without a trailing slash, a URL names a single object
		to = strings.TrimRight(to, "/") + "/"
	}
	display.Fprintf(os.Stderr, "%s: %d rows of %d columns in %.1f s\n", to, m.Rows, len(m.Schema), took.Seconds())
	if !o.json {
		return nil
	}
	return printJSON(os.Stdout, convertResult{to, "parquet", m.Rows, int64(len(m.Schema)), 0, 0})
}
