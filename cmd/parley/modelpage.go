package main

import (
	"fmt"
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

// writePage writes the page of parley model show. data and encoding are the values of those flags.
func (m *shownModel) writePage(c *cobra.Command, file, data, encoding string) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	parts := []chart.HTML{chart.Section("Metrics", chart.Text(m.describe(j)), metricsCard(&m.Metrics))}
	if m.Explainer != nil {
		if err := access.CheckNotInput("--html", file, data, j.Data.Train.Path.Full()); err != nil {
			return exit.With(exit.Usage, err)
		}
		shap, err := m.shapParts(c, data, encoding)
		if err != nil {
			return err
		}
		parts = append(parts, chart.Section("SHAP values", shap...))
	} else if data != "" {
		return exit.Usagef("--data is for the SHAP values of boosted trees, and the page of this model needs no rows: remove it")
	}
	return writePage(file, chart.Page(m.Subject+" of "+j.Name, append(parts, m.Page...)...), data)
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

// shapParts draws the SHAP values of a sample of data. The plots show the values of single rows, so a page has them
// only if its user names the rows.
func (m *shownModel) shapParts(c *cobra.Command, data, encoding string) ([]chart.HTML, error) {
	if data == "" {
		return []chart.HTML{chart.Text("SHAP plots show the values of single rows. To add them, give some rows with --data FILE.")}, nil
	}
	rows, err := m.sample(c, predictRows{Input: offline.Input{Path: job.Location(data), Encoding: encoding}})
	if err != nil {
		return nil, err
	}
	parts, err := m.Explainer.SHAPParts(rows)
	return slices.Insert(parts, 0, chart.Text(fmt.Sprintf("These are %d rows of %s.", rows.Rows(), job.Location(data)))), err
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
		err = exit.Usagef("%s has no rows that the model can read: parley predict says why", from.Path)
	}
	return all, err
}
