package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/report/chart"
	"parley/internal/report/comparison"
	"parley/internal/rows/batch"
	"parley/node/access"
	"parley/node/exit"
	"parley/predict/offline"
)

// writePage writes the page of parley model show. data is the value of --data.
func (m *shownModel) writePage(c *cobra.Command, file, data string) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	parts := []chart.HTML{chart.Section("Metrics", chart.Text(m.describe(j)), metricsCard(&m.Metrics))}
	if m.Explainer != nil {
		if err := access.CheckNotInput("--html", file, cmp.Or(data, j.Data.Train.Path)); err != nil {
			return exit.With(exit.Usage, err)
		}
		shap, err := m.shapParts(c, j, data)
		if err != nil {
			return err
		}
		parts = append(parts, chart.Section("SHAP values", shap...))
	} else if data != "" {
		return exit.Usagef("--data is for the SHAP values of boosted trees, and the page of this model needs no rows: remove it")
	}
	return writePage(file, chart.Page(m.Subject+" of "+j.Name, append(parts, m.Page...)...))
}

// metricsCard has a line for each set of rows, and the training rows last.
func metricsCard(m *artifact.Metrics) chart.HTML {
	sets, metrics := comparison.Metrics(m)
	header := []string{"rows"}
	for _, metric := range metrics {
		header = append(header, metric.Title)
	}
	var lines [][]string
	for i, set := range slices.Backward(sets) {
		line := []string{set}
		for _, metric := range metrics {
			line = append(line, metric.Cells[i].Text)
		}
		lines = append(lines, line)
	}
	return chart.Card("At the end of training", chart.Table(header, lines))
}

// shapParts draws the SHAP values of a sample of data, or else of the job's test or training data. If the job's data
// cannot be read, the page says so.
func (m *shownModel) shapParts(c *cobra.Command, j *job.Job, data string) (_ []chart.HTML, err error) {
	from, about := predictRows{Input: offline.Input{Path: data}}, job.Shown(data)+"."
	if data == "" {
		s := &j.Data.Train
		about = "the training data. The model has seen their labels, so rare categories can seem more important than " +
			"in new rows. To draw other rows, give them with --data FILE."
		if test := j.Data.Test; test != nil && checkSmallAndLocal(test.Path) == nil {
			s, about = test, "the test data."
		}
		from.Input = offline.Input{Path: s.Path, Format: s.Format, Columns: s.Columns, HasColumns: true,
			Vocab: s.MatchedVocab(), Version: string(s.Version), AsOf: s.AsOf}
		from.LastPartitions, from.Pin = s.LastPartitions, s.Pin
		from.store.Where, err = s.Where, checkSmallAndLocal(s.Path)
	}
	var rows *batch.CSR
	if err == nil {
		rows, err = m.sample(c, from)
	}
	if err != nil && (data != "" || c.Context().Err() != nil) {
		return nil, err
	} else if err != nil {
		why := fmt.Sprintf("no SHAP plots, since the job's data was not read (%s: %v): give some rows with --data FILE", job.Shown(from.Path), err)
		warnf("the page has %s", why)
		return []chart.HTML{chart.Note(chart.Caution, "This page has "+why+".")}, nil
	}
	parts, err := m.Explainer.SHAPParts(rows)
	return slices.Insert(parts, 0, chart.Text(fmt.Sprintf("These are %d rows of %s", rows.Rows(), about))), err
}

// checkSmallAndLocal returns why a job's data should not be read without being asked for, or nil. Showing a model must
// not run a command or contact a server that the model names, nor take minutes.
func checkSmallAndLocal(path string) error {
	const maxBytes = 1 << 30
	roots, _ := filepath.Glob(path)
	if _, err := os.Stat(path); err == nil {
		roots = []string{path}
	}
	var size int64
	for _, root := range roots {
		root, _ = filepath.EvalSymlinks(root) // a broken link counts as empty
		_ = filepath.WalkDir(root, func(name string, _ fs.DirEntry, _ error) error {
			if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
				size += info.Size()
			}
			return nil
		})
	}
	switch {
	case size == 0 || !filepath.IsAbs(path):
		return errors.New("no such local file")
	case size > maxBytes:
		return errors.New("larger than 1 GiB")
	}
	return nil
}

// sample returns valid rows from all parts of a dataset.
func (m *shownModel) sample(c *cobra.Command, from predictRows) (*batch.CSR, error) {
	pieces, all := make([]batch.CSR, datashard.SamplePieces), new(batch.CSR)
	err := from.open(c, m.Model, func(d *offline.Dataset) error {
		return d.Data().ReadSample(c.Context(), m.Explainer.SampleRows(), false, func(piece int, b *offline.Batch, good []int) {
			pieces[piece].Add(&b.Features, func(row int) bool { return slices.Contains(good, row) })
		})
	})
	for i := range pieces {
		all.Add(&pieces[i], func(int) bool { return true })
	}
	if err == nil && all.Rows() == 0 {
		err = exit.Usagef("%s has no rows that the model can read: parley predict says why", job.Shown(from.Path))
	}
	return all, err
}
