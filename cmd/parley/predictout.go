package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/scoring"
)

// scoreFlags are the flags that parley predict, transform and recommend share.
type scoreFlags struct {
	scoring.Options
	rows       predictRows
	out        string
	maxBadRows int64
	task       taskFlags
	code       codeFlags
	// prepare, if not nil, completes the options and the input once the model is known to fit them.
	prepare func(*cobra.Command, *predict.Scorer) error
}

func (f *scoreFlags) add(c *cobra.Command) {
	f.addShared(c)
	vocabFlag(c, &f.rows)
	keepFlag(c, &f.rows)
	c.Flags().Int64Var(&f.maxBadRows, "max-bad-rows", 0, "number of invalid rows that get an empty result instead of failing the command (default: for a table, 1000 or 1% of the rows, at most half; else 0)")
}

// addShared adds the flags that parley recommend has too.
func (f *scoreFlags) addShared(c *cobra.Command) {
	formatFlags(c, &f.rows)
	c.Flags().StringVar(&f.out, "out", "", "output file, directory or s3:// URL (default: standard output)")
	c.Flags().StringVar(&f.Format, "out-format", "", "write a table in this format: "+strings.Join(f.formats(), ", ")+" (default: from the extension of --out; parquet for a directory, else csv)")
	completeFlag(c, "out-format", oneOf(f.formats()...))
	f.task.add(c)
}

// run scores the rows at a path with a model.
func (f *scoreFlags) run(c *cobra.Command, model, data string) error {
	f.rows.setPath(c, data)
	f.Run = rand.Text()
	if c.Flags().Changed("max-bad-rows") {
		f.MaxBadRows = &f.maxBadRows
	}
	if err := cmp.Or(f.chooseFormat(), f.check(), access.CheckNotInput("--out", f.out, data, f.rows.Vocab.Full())); err != nil {
		return exit.With(exit.Usage, err)
	}
	model, release := f.task.pin(c.Context(), model)
	defer release()
	scorer, done, err := storage.OpenScorer(c.Context(), model)
	if err != nil {
		return err
	}
	defer done()
	if err := checkNotOfModel(f.out, scorer.Stored); err != nil {
		return err
	}
	if err := f.fitFormat(scorer); err != nil {
		return exit.With(exit.Usage, err)
	}
	f.ForPeople = f.out == "" && terminalWidth() > 0 && !f.JSON && f.Format != "jsonl"
	consent := f.code.apply(scorer)
	if scorer, err = scorer.ForMethod(c.Context(), f.Method); err != nil {
		return cmp.Or(consent, err)
	}
	f.rows.Method = scorer.Method
	err = cmp.Or(f.Check(scorer), consent)
	if err == nil && f.prepare != nil {
		err = f.prepare(c, scorer)
	}
	if err != nil {
		return err
	}
	remote := storage.Remote()
	defer remote.Close()
	result, err := f.score(c, remote, model, scorer)
	if err != nil {
		return err
	}
	for _, message := range result.Warnings {
		warnf("input", "%s", message)
	}
	return nil
}

// writesToPipe reports whether the output is standard output, a pipe or a device.
func (f *scoreFlags) writesToPipe() bool {
	info, err := os.Stat(f.out)
	return f.out == "" || f.out == "/dev/stdout" || strings.HasPrefix(f.out, "/dev/fd/") || err == nil && !info.IsDir() && !info.Mode().IsRegular()
}

func (f *scoreFlags) check() error {
	switch {
	case f.maxBadRows < 0:
		return errors.New("--max-bad-rows must be at least 0")
	case f.task.hosts != "" && f.writesToPipe():
		return errors.New("--hosts requires --out: a file, directory or s3:// URL")
	case f.task.cluster != "" && f.writesToPipe():
		return errors.New("--cluster requires --out: a file, directory or s3:// URL")
	case f.task.cluster == "" && f.task.stage != "":
		return errors.New("--stage requires --cluster")
	case f.Directory && strings.TrimRight(access.SharedPath(f.out), "/") == strings.TrimRight(access.SharedPath(f.rows.Path.Full()), "/"):
		return fmt.Errorf("--out %s is the input: choose another directory", f.out)
	case f.writesToPipe() || f.Directory || strings.Contains(f.out, "://") || f.task.cluster != "":
		return nil
	}
	probe, err := os.CreateTemp(filepath.Dir(f.out), ".parley-*") // fail before the rows are read
	if err != nil {
		return fmt.Errorf("--out %s: cannot write there: %w: choose another file", f.out, param.WithoutPath(err))
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// score writes the output, and removes what it has begun if that fails.
func (f *scoreFlags) score(c *cobra.Command, remote *node.Remote, model string, scorer *predict.Scorer) (result *scoring.Result, err error) {
	ctx := c.Context()
	out, err := scoring.NewOutput(access.SharedPath(f.out), f.Directory, remote.Checkpoints)
	if err != nil {
		return nil, fmt.Errorf("--out: %w", err)
	}
	if err := f.checkEarlierFile(ctx, scorer); err != nil {
		return nil, cmp.Or(out.Check(ctx), err) // the file of a model must not get the advice to remove it
	}
	showsRows := len(f.rows.Keep) > 0 || f.Explain > 0 // explanations name the categories and words of each row
	f.Private = showsRows && access.ModeOfCopy(f.rows.Path.Full()) == 0o600
	if f.Private {
		out.MakePrivate()
	}
	before, missing := os.Stat(f.out)
	if f.task.cluster != "" {
		result, err = f.scoreOnCluster(ctx, remote, c.Name(), model, scorer, out)
		if err == nil && f.Claim.Dir != "" && !wasWritten(f.out, before) {
			warnf("path_not_shared", "the trainers wrote %s on their file system, but this machine does not see it: "+
				"read it there, or write to shared storage", access.SharedPath(f.out))
		}
	} else {
		result, err = f.scoreHere(c, scorer, out)
	}
	if err != nil && (f.Directory || f.task.cluster != "") {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), access.CleanupTimeout)
		defer cancel()
		_ = out.Abort(cleanup, f.Run) // the next run removes what is left
		if f.Directory && errors.Is(missing, fs.ErrNotExist) {
			os.Remove(f.out) // fails unless it is empty
		}
	}
	return result, err
}

// checkEarlierFile refuses to replace a file that does not have the results of an earlier run.
func (f *scoreFlags) checkEarlierFile(ctx context.Context, scorer *predict.Scorer) error {
	if f.Directory || f.writesToPipe() {
		return nil
	}
	return checkReplaceable(ctx, "--out", f.out, func(file *io.SectionReader) bool { return scoring.Wrote(file, scorer, f.Options) })
}

// wasWritten reports whether a path exists and has changed. before is nil if it did not exist.
func wasWritten(path string, before fs.FileInfo) bool {
	now, err := os.Stat(path)
	return err == nil && (!os.SameFile(before, now) || !now.ModTime().Equal(before.ModTime()))
}

// lacksRows reports whether the command needs only the model.
func (f *scoreFlags) lacksRows() bool { return f.Recommend != nil && f.rows.Path == "" }

func (f *scoreFlags) scoreHere(c *cobra.Command, scorer *predict.Scorer, out *scoring.Output) (result *scoring.Result, err error) {
	ctx := c.Context()
	if !f.writesToPipe() { // before the rows are read
		if err := out.Check(ctx); err != nil {
			return nil, err
		}
	}
	if f.lacksRows() {
		return f.write(ctx, nil, scorer, out)
	}
	err = f.rows.open(c, scorer.Stored, func(d *offline.Dataset) (err error) {
		result, err = f.write(ctx, d, scorer, out)
		return err
	})
	return result, err
}

func (f *scoreFlags) write(ctx context.Context, d *offline.Dataset, scorer *predict.Scorer, out *scoring.Output) (*scoring.Result, error) {
	switch {
	case f.writesToPipe():
		return scoring.Write(ctx, d, scorer, f.Options, func(write func(io.Writer) error) error { return f.writeStream(scorer, write) })
	case !f.Directory:
		return scoring.Write(ctx, d, scorer, f.Options, func(write func(io.Writer) error) error { return out.WriteFile(ctx, write) })
	}
	task, err := scoring.NewTask(ctx, d, scorer, f.Options, out)
	if err != nil {
		return nil, err
	}
	return decodeResult(offline.RunTask(ctx, task))
}

// writeStream writes to standard output or a device. A table of predictions goes to a temporary file first, since it may
// be written twice. So does a matrix, whose header must not announce rows that never come.
func (f *scoreFlags) writeStream(scorer *predict.Scorer, write func(io.Writer) error) (err error) {
	to := os.Stdout
	if f.Format != scoring.Lines && f.Recommend == nil {
		spool, err := os.CreateTemp("", "parley-output-*")
		if err != nil {
			return err
		}
		defer spool.Close() // it has no name
		if err := cmp.Or(os.Remove(spool.Name()), write(spool)); err != nil {
			return err
		}
		scorer.Close() // now, since a reader such as head ends this process by SIGPIPE
		write = func(w io.Writer) error {
			_, err := io.Copy(w, io.NewSectionReader(spool, 0, 1<<62))
			return err
		}
	}
	if f.out != "" {
		if to, err = os.OpenFile(f.out, os.O_WRONLY|os.O_APPEND, 0); err != nil {
			return param.Errorf(param.Invalid, "--out %s: cannot write there: %w: choose another file", f.out, param.WithoutPath(err))
		}
		defer to.Close() // writes are not buffered
	}
	return write(escapedOnTerminal(to, f.JSON || f.Format == "jsonl"))
}

func (f *scoreFlags) scoreOnCluster(ctx context.Context, remote *node.Remote, command, model string,
	scorer *predict.Scorer, out *scoring.Output) (*scoring.Result, error) {
	download := out
	if _, runs := f.rows.Path.Command(); f.task.stage == "" && (runs || f.rows.Path.IsStore()) {
		dir, name := path.Split(strings.TrimRight(access.SharedPath(f.out), "/"))
		f.task.stage = dir + "." + name + ".stage"
		// The rows are staged beside the output, so the trainers must share its directory and nothing is downloaded.
		download = nil
		defer removeStaged(ctx, remote, f.task.stage)
	}
	claim, release := out.Claim(f.Run)
	defer release()
	f.Claim = claim
	options, _ := json.Marshal(f.Options) // Check has rejected a threshold that is not finite
	models := []job.TaskModel{offline.TaskModel(scorer.Stored, model, f.rows.Input)}
	j, err := f.task.job(job.Task{Kind: command, Models: models, Options: options, NoRows: f.lacksRows(),
		AllowExec: f.code.allowExec, Device: f.code.device}, f.rows, f.out)
	if err != nil {
		return nil, err
	}
	return decodeResult(f.task.runner().RunTask(ctx, j, []*artifact.Model{scorer.Stored}, download, f.Run))
}

// removeStaged removes the rows that a job has staged, as far as this machine can.
func removeStaged(ctx context.Context, remote *node.Remote, dir string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), access.CleanupTimeout)
	defer cancel()
	if !strings.Contains(dir, "://") {
		os.RemoveAll(dir)
	} else if store, err := remote.Checkpoints(dir); err == nil {
		names, _ := store.List(ctx, "")
		for _, name := range names {
			_ = store.Remove(ctx, name)
		}
	}
}

func decodeResult(text []byte, err error) (*scoring.Result, error) {
	if err != nil {
		return nil, err
	}
	r := new(scoring.Result)
	return r, json.Unmarshal(text, r)
}
