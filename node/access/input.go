package access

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

	"parley/datashard/connector/stage"
	"parley/datashard/connector/store"
	"parley/internal/job"
	"parley/internal/storage/datafile"
	"parley/internal/storage/tempdir"
	"parley/node/exit"
)

// StoreRequest selects the rows to read from a database, or names the Iceberg catalog of a table.
type StoreRequest struct {
	store.Request
	Catalog job.Location
}

// StdinName is how messages name rows that come from standard input.
const StdinName = "standard input"

// Input is a dataset named on the command line. Data that can be read only once, such as standard input or a pipe,
// is spooled to a temporary file, because the readers need to seek.
type Input struct {
	Name string       // for messages; empty if that is the path
	Dir  string       // temporary directory of the spooled copy; empty without one
	Path job.Location // to read
	warn func(string)
}

// OpenInput spools data that can be read only once, and the database rows that r selects. Other paths are used as
// they are. On return, r.Where is the filter that still has to be applied.
func (s *Storage) OpenInput(ctx context.Context, path job.Location, stdin io.Reader, r *StoreRequest) (*Input, error) {
	in := &Input{Path: path, warn: s.Warn}
	if err := in.open(ctx, stdin, r); err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

func (in *Input) open(ctx context.Context, stdin io.Reader, r *StoreRequest) (err error) {
	path := in.Path
	if r.Catalog != "" {
		return in.locate(ctx, r)
	}
	if path.IsStore() {
		where := r.Request
		r.Where = ""
		return in.fetch(ctx, where)
	}
	if command, is := path.Command(); is {
		return in.run(ctx, command)
	}
	if r.Table+r.Query+r.Order != "" {
		return exit.Usagef("%s: --table, --query and --order apply only to databases such as postgres://", path)
	}
	from := stdin
	if path == "-" {
		in.Name = StdinName
	} else {
		info, err := os.Stat(path.Full())
		if err != nil || info.Mode().IsRegular() || info.IsDir() {
			return nil // the reader reports any error
		}
		f, err := os.Open(path.Full())
		if err != nil {
			return nil
		}
		defer f.Close() // read only
		in.Name, from = path.String(), f
	}
	if in.Dir, err = tempdir.Make("", "parley-input-"); err == nil {
		var copied string
		copied, err = copyWithin(ctx, filepath.Join(in.Dir, filepath.Base(in.Name)), from)
		in.Path = job.Location(copied)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", in.Name, err)
	}
	return nil
}

// locate looks up a table in its Iceberg catalog.
func (in *Input) locate(ctx context.Context, r *StoreRequest) error {
	if r.Table+r.Query+r.Order != "" {
		return exit.Usagef("--catalog: the path is the table name, such as shop.orders: omit --table, " +
			"--query and --order")
	}
	found, err := stage.Locate(ctx, job.Source{Catalog: r.Catalog, Table: in.Path.Full()})
	in.Name, in.Path = in.Path.String(), job.Location(found.Records)
	return err
}

// fetch writes the rows of a database to temporary files.
func (in *Input) fetch(ctx context.Context, r store.Request) (err error) {
	if in.Dir, err = tempdir.Make("", "parley-input-"); err != nil {
		return err
	}
	r.URL, r.Parts = in.Path, runtime.NumCPU()
	in.Path = job.Location(filepath.Join(in.Dir, "rows"))
	f, err := stage.NewOutputDir(in.Path.Full(), false, 0o600)
	if err != nil {
		return err
	}
	m, err := stage.Write(ctx, r, f, nil)
	if err != nil {
		return err
	}
	in.Name = m.Source.Path
	if m.Snapshot == nil {
		in.warn(in.Name + " does not support snapshots: rows written during the read may or may not be included")
	}
	return nil
}

// run writes the output of a command to a file.
func (in *Input) run(ctx context.Context, command string) (err error) {
	if in.Dir, err = tempdir.Make("", "parley-input-"); err != nil {
		return err
	}
	in.Name = in.Path.String()
	file, err := stage.Area{Dir: in.Dir, Limit: math.MaxInt64}.Run(ctx, command)
	in.Path = job.Location(file)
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
		return "", exit.Usagef("the input is empty")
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

// Close removes the copy.
func (in *Input) Close() {
	if in.Dir != "" {
		tempdir.Remove(in.Dir)
	}
}

// Explain rewrites an error to name the original input instead of its temporary copy.
func (in *Input) Explain(err error) error {
	if err == nil || in.Name == "" {
		return err
	}
	return exit.Reword(err, in.Path.Full(), in.Name)
}
