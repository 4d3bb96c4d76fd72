package main

import (
	"io"
	"text/tabwriter"

	"parley/internal/artifact"
	"parley/internal/display"
	"parley/internal/report/effects"
)

// showEffects returns the ranked effects of an additive model, and nil for others. With draw it writes the
// page of a linear or additive model to a file.
func showEffects(m *artifact.Model, file string, draw bool) ([]effects.Effect, error) {
	if !draw && !m.IsAdditive() {
		return nil, nil
	}
	effects, err := effects.Read(m)
	if err == nil && draw {
		err = writeEffects(m, effects, file)
	}
	if err != nil || !m.IsAdditive() {
		return nil, err
	}
	return effects.Effects, nil
}

func writeEffects(m *artifact.Model, effects *effects.Model, file string) error {
	j, err := m.MadeBy()
	if err != nil {
		return err
	}
	page, err := createPage(file)
	if err != nil {
		return err
	}
	defer page.Cleanup()
	if _, err := page.WriteString(string(effects.Page("Effects of " + j.Name))); err != nil {
		return err
	}
	return page.CloseAtomicallyReplace()
}

// printEffects prints features and pairs with their importance.
func printEffects(w io.Writer, effects []effects.Effect) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	display.Fprintf(table, "\nimportance (mean absolute effect)\n")
	for _, e := range effects {
		display.Fprintf(table, "  %.4g\t%s\t%s\n", e.Importance, e.Type, printable(e.Name))
	}
	return table.Flush()
}
