package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict/export"
	"parley/predict/export/sql"
	"parley/predict/scoring"
)

func modelExportCommand() *cobra.Command {
	var to, out string
	var asJSON bool
	var options sql.Options
	formats := strings.Join(export.Names(), ", ")
	c := &cobra.Command{Use: "export MODEL --to FORMAT --out FILE", Short: "Export a model to a format that other tools read",
		Args: exactArgs("MODEL"), ValidArgsFunction: completeArgs(directories),
		Long: `Export verifies the model's checksums and writes it in one of these formats:

  liblinear    a LIBLINEAR model file (logistic, hinge, softmax, linear)
  npz          NumPy arrays: all tensors, labels, column names, and the means, scales and recipe that apply
               them to raw values; of als, user and item vectors and ids
  onnx         an ONNX graph: of the raw columns, with all feature steps but text and hashing (linear
               kinds, additive models, gbdt, fm), or of the feature matrix (mlp, wide_deep)
  csv          one line per column, with its name or feature ID and its weights; the first line is the bias
  safetensors  only the tensors
  sql          a SELECT that adds a column prediction to a table, with all feature steps but text
               (linear kinds, additive models, gbdt)
  lightgbm     a LightGBM model file, of the raw columns (gbdt); warnings say what is left to its user

FILE is written atomically, and overwritten if it exists. Without --out, sql goes to standard output.

Exit codes: 0 success; 1 the model is corrupt; 2 usage error, model not found, or the format does
not support this kind of model.`,
		Example: `  parley model export runs/a9a --to liblinear --out a9a.model
  parley model export runs/a9a --to csv --out weights.csv
  parley model export runs/churn --to sql --table crm.customers --dialect postgres`}
	c.Flags().StringVar(&to, "to", "", "format: "+formats)
	completeFlag(c, "to", oneOf(export.Names()...))
	c.Flags().StringVar(&out, "out", "", "output file")
	c.Flags().StringVar(&options.Table, "table", "", "for sql: the table or view to score (default: input)")
	c.Flags().StringVar(&options.Dialect, "dialect", "", "for sql: duckdb (the default) or postgres")
	completeFlag(c, "dialect", oneOf(sql.Dialects...))
	c.Flags().BoolVar(&asJSON, "json", false, "print format, file and size in bytes as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		if to == "" || out == "" && (to != "sql" || asJSON) {
			return exit.Usagef("give --to FORMAT (%s) and --out FILE", formats)
		}
		var notes []string // of the format lightgbm, which finds its caveats while it writes
		format, err := exportFormat(to, options, func(note string) { notes = append(notes, note) })
		if err != nil {
			return err
		}
		caveats, err := exportModel(c.Context(), args[0], format, out)
		if err != nil || out == "" {
			return err
		}
		caveats = append(notes, caveats...)
		if asJSON || len(caveats) > 0 {
			err = printExported(to, out, asJSON)
		}
		for _, caveat := range caveats {
			warnf("export_incomplete", "%s", caveat)
		}
		return err
	}
	return c
}

// printExported confirms an export. Without that, a caveat would read as the reason for a failure.
func printExported(format, file string, asJSON bool) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if !asJSON {
		display.Fprintf(os.Stderr, "exported the model to %s (%s, %sB)\n",
			file, format, formatCount(float64(info.Size())))
		return nil
	}
	return printJSON(os.Stdout, struct {
		Format string `json:"format"`
		File   string `json:"file"`
		Bytes  int64  `json:"bytes"`
	}{format, file, info.Size()})
}

func exportFormat(name string, options sql.Options, note func(string)) (export.Format, error) {
	if name == "sql" {
		return export.SQL(options), nil
	}
	format, err := export.Find(name)
	if name == "lightgbm" {
		format = export.LightGBM(note)
	}
	if err == nil && options != (sql.Options{}) {
		err = exit.Usagef("--table and --dialect are only for --to sql: remove them")
	}
	return format, err
}

// exportModel writes the exported file atomically, or to standard output if out is empty. It returns the caveats of a
// file.
func exportModel(ctx context.Context, model string, format export.Format, out string) ([]string, error) {
	if strings.Contains(out, "://") {
		return nil, exit.Usagef("--out %s: export writes only local files: give a local path", job.Location(out))
	}
	if out != "" {
		if _, err := (&destination{name: out}).exists(""); err != nil { // also rejects what is not a regular file
			return nil, err
		}
		if err := checkExportPath(out); err != nil {
			return nil, err
		}
	}
	dir, done, err := storage.LocalModel(ctx, model)
	if err != nil {
		return nil, err
	}
	defer done()
	m, err := artifact.Verify(dir)
	if err != nil {
		return nil, err
	}
	if out == "" {
		return nil, format.Write(escapedOnTerminal(os.Stdout, false), m)
	}
	if err := checkNotOfModel(out, m); err != nil {
		return nil, err
	}
	if err := checkReplaceable(ctx, "--out", out, func(file *io.SectionReader) bool { return export.Wrote(file, m) }); err != nil {
		return nil, err
	}
	f, err := pendingFile(out, 0o644)
	if err != nil {
		return nil, err
	}
	defer f.Abort()
	if err := format.Write(f, m); err != nil {
		return nil, err
	}
	caveats, err := format.Caveats(m)
	if err != nil {
		return nil, err
	}
	return caveats, f.Commit()
}

// checkExportPath refuses to replace a file of a model or of a job's results. Outside the directory of a model, an export
// may have a name such as model.safetensors.
func checkExportPath(out string) error {
	if _, err := os.Stat(out); err != nil {
		return nil
	}
	_, err := os.Stat(filepath.Join(filepath.Dir(out), artifact.ModelFile))
	inModel := err == nil
	if !inModel && filepath.Ext(out) == ".safetensors" {
		return nil
	}
	if err := scoring.CheckFile(access.SharedPath(out)); err != nil {
		return fmt.Errorf("--out %w", err)
	}
	return nil
}
