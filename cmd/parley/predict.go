package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/batch"
	"parley/predict"
	"parley/predict/offline"
)

func predictCommand() *cobra.Command {
	var rows predictRows
	var out string
	var form lineFormat
	c := &cobra.Command{
		Use:   "predict MODEL PATH",
		Short: "Write one prediction for each row of a dataset",
		Long: `Predict reads raw rows, applies the same feature transform as in training, and writes one prediction
per line:

  logistic       the probability of the positive class
  linear         the predicted value
  poisson        the expected count for the row's exposure, or for 1 without an exposure column
  hinge          the predicted class
  softmax        the predicted class; with --probabilities, the probabilities of all classes,
                 tab-separated, in the order of the labels in model.json
  fm, mlp,       depends on the loss: as softmax, as logistic, or as linear for squared and mse
  wide_deep

With --json each line is an object: {"prediction": NUMBER or LABEL}. --probabilities adds
"probabilities", keyed by label. Without --json, control characters in a label are escaped, as in
\n.

Labels in the input are ignored. Unknown features and unseen categories are ignored and counted.
Rows without any value are predicted and counted. If PATH is -, rows are read from standard input.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the rows cannot be
read.`,
		Example: `  parley predict runs/a9a a9a.t.svm.zst --out predictions.txt
  parley predict runs/a9a 'new/*.svm.gz' | head
  zcat new.svm.gz | parley predict runs/a9a -`,
		Args:              exactArgs("MODEL", "PATH"),
		ValidArgsFunction: completeArgs(directories, anyFile),
	}
	rowFlags(c, &rows)
	c.Flags().BoolVar(&form.probabilities, "probabilities", false, "print the probabilities of all classes instead of the label (softmax, mlp)")
	c.Flags().BoolVar(&form.json, "json", false, "print one JSON object per line")
	c.Flags().StringVar(&out, "out", "", "output file (default: standard output)")
	c.RunE = runE(func(c *cobra.Command, args []string) error {
		rows.Path, rows.HasColumns = args[1], c.Flags().Changed("columns")
		return withInput(c, &rows.Path, &rows.store, func() error { return predictTo(c.Context(), args[0], rows, form.predictions, out) })
	})
	return c
}

// predictTo writes the predictions atomically to the file out, or to standard output if out is empty.
func predictTo(ctx context.Context, model string, rows predictRows, lines linesFor, out string) error {
	if out == "" {
		return writeLines(ctx, os.Stdout, model, rows, lines)
	}
	f, err := renameio.NewPendingFile(out, renameio.WithPermissions(0o644))
	if err != nil {
		return exit(exitUsage, fmt.Errorf("--out %s: cannot write there: %w: choose another file", out, withoutPath(err)))
	}
	defer f.Cleanup()
	if err := writeLines(ctx, f, model, rows, lines); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}

func writeLines(ctx context.Context, out io.Writer, path string, from predictRows, of linesFor) error {
	m, done, err := openModel(ctx, path)
	if err != nil {
		return err
	}
	defer done()
	scorer, err := predict.NewScorer(m)
	if err != nil {
		return err
	}
	lines, err := of(scorer)
	if err != nil {
		return err
	}
	return from.read(func(r offline.Reader, in offline.Input) error {
		d, err := r.Open(ctx, m, in)
		if err != nil {
			return err
		}
		defer d.Close()
		notes, err := offline.Scan(ctx, d, d.Units(offline.BatchRows), func(text *[]byte, b *offline.Batch) error {
			*text = lines(*text, &b.Features)
			return nil
		}, func(text *[]byte) error {
			_, err := out.Write(*text)
			return err
		})
		if err != nil {
			return err
		}
		for _, message := range d.Warnings(notes) {
			printWarning(message)
		}
		return nil
	})
}

// predictRows are the flags that describe the input rows.
type predictRows struct {
	offline.Input
	store storeRequest
}

// read calls f with a reader and the input that the flags describe.
func (p predictRows) read(f func(offline.Reader, offline.Input) error) error {
	remote := newRemote()
	defer remote.Close()
	p.Where = p.store.Where
	return f(offline.Reader{Remote: remote, Warn: printWarning}, p.Input)
}

// eachShard calls f with the feature rows of each batch, in order.
func (p predictRows) eachShard(ctx context.Context, m *artifact.Model, f func(*batch.CSR) error) error {
	return p.read(func(r offline.Reader, in offline.Input) error { return r.Rows(ctx, m, in, f) })
}
