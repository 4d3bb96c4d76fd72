package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"parley/datashard/stage"
	"parley/datashard/store"
	"parley/internal/job"
	"parley/internal/storage/datafile"
)

// stdinName is how messages name rows that come from standard input.
const stdinName = "standard input"

// input is a dataset named on the command line. Data that can be read only once, such as standard input or a pipe,
// is spooled to a temporary file, because the readers need to seek.
type input struct {
	name string // for messages; empty if that is the path
	dir  string // temporary directory of the spooled copy; empty without one
	path string // to read
}

// openInput spools data that can be read only once, and the database rows that r selects. Other paths are used as
// they are. On return, r.Where is the filter that still has to be applied.
func openInput(ctx context.Context, path string, stdin io.Reader, r *storeRequest) (*input, error) {
	in := &input{path: path}
	if err := in.open(ctx, stdin, r); err != nil {
		in.close()
		return nil, err
	}
	return in, nil
}

func (in *input) open(ctx context.Context, stdin io.Reader, r *storeRequest) (err error) {
	path := in.path
	if r.catalog != "" {
		return in.locate(ctx, r)
	}
	if job.IsStore(path) {
		where := r.Request
		r.Where = ""
		return in.fetch(ctx, where)
	}
	if command, is := job.Command(path); is {
		return in.run(ctx, command)
	}
	if r.Table+r.Query+r.Order != "" {
		return usageErrorf("%s: --table, --query and --order apply only to databases such as postgres://", path)
	}
	from := stdin
	if path == "-" {
		in.name = stdinName
	} else {
		info, err := os.Stat(path)
		if err != nil || info.Mode().IsRegular() || info.IsDir() {
			return nil // the reader reports any error
		}
		f, err := os.Open(path)
		if err != nil {
			return nil
		}
		defer f.Close() // read only
		in.name, from = path, f
	}
	if in.dir, err = os.MkdirTemp("", "parley-input-"); err == nil {
		in.path, err = copyWithin(ctx, filepath.Join(in.dir, filepath.Base(in.name)), from)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", in.name, err)
	}
	return nil
}

// locate looks up a table in its Iceberg catalog.
func (in *input) locate(ctx context.Context, r *storeRequest) error {
	if r.Table+r.Query+r.Order != "" {
		return usageErrorf("--catalog: the path is the table name, such as shop.orders: omit --table, --query and --order")
	}
	found, err := stage.Locate(ctx, job.Source{Catalog: r.catalog, Table: in.path})
	in.name, in.path = in.path, found.Records
	return err
}

// fetch writes the rows of a database to temporary files.
func (in *input) fetch(ctx context.Context, r store.Request) (err error) {
	if in.dir, err = os.MkdirTemp("", "parley-input-"); err != nil {
		return err
	}
	r.URL, r.Parts = in.path, runtime.NumCPU()
	in.path = filepath.Join(in.dir, "rows")
	f, err := stage.NewOutputDir(in.path, false)
	if err != nil {
		return err
	}
	m, err := stage.Write(ctx, r, f, nil)
	if err != nil {
		return err
	}
	in.name = m.Source.Path
	if m.Snapshot == nil {
		warnf("%s does not support snapshots: rows written during the read may or may not be included", in.name)
	}
	printWarnings(m.Warnings)
	return nil
}

// run writes the output of a command to a file.
func (in *input) run(ctx context.Context, command string) (err error) {
	if in.dir, err = os.MkdirTemp("", "parley-input-"); err != nil {
		return err
	}
	in.name = in.path
	in.path, err = stage.Area{Dir: in.dir, Limit: math.MaxInt64}.Run(ctx, command)
	return err
}

// copyWithin copies a stream to the named file, adding an extension if the content identifies the format. It
// returns as soon as ctx is cancelled, even if a read is blocked.
func copyWithin(ctx context.Context, name string, from io.Reader) (string, error) {
	type result struct {
		name string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		name, err := copyTo(name, from)
		done <- result{name, err}
	}()
	select {
	case r := <-done:
		return r.name, r.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

func copyTo(name string, from io.Reader) (string, error) {
	source := bufio.NewReaderSize(from, 256<<10)
	head, err := source.Peek(datafile.HeadBytes)
	if len(head) == 0 && errors.Is(err, io.EOF) {
		return "", usageErrorf("the input is empty")
	}
	if t := datafile.TypeOf(head); t != nil && t.Suffix+t.Format != "" {
		if suffix := cmp.Or(t.Suffix, "."+t.Format); !strings.HasSuffix(name, suffix) {
			name += suffix
		}
	}
	to, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	_, err = io.Copy(to, source)
	return name, errors.Join(err, to.Close())
}

// close removes the copy.
func (in *input) close() {
	if in.dir != "" {
		os.RemoveAll(in.dir)
	}
}

// explain rewrites an error to name the original input instead of its temporary copy.
func (in *input) explain(err error) error {
	if err == nil || in.name == "" {
		return err
	}
	return &rewordedError{err, strings.ReplaceAll(err.Error(), in.path, in.name)}
}

// rewordedError is an error with a replaced message.
type rewordedError struct {
	error
	text string
}

func (r *rewordedError) Error() string { return r.text }
func (r *rewordedError) Unwrap() error { return r.error }

// withInput calls do with *path set to a seekable copy of the input, if one is needed. It modifies r as openInput
// does.
func withInput(c *cobra.Command, path *string, r *storeRequest, do func() error) error {
	in, err := openInput(c.Context(), *path, c.InOrStdin(), r)
	if err != nil {
		return err
	}
	defer in.close()
	defer func(before string) { *path = before }(*path)
	*path = in.path
	return in.explain(do())
}
