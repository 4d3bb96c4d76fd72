package survey

import (
	"fmt"
	"io"
	"path"

	"parley/internal/feature/profile"
	"parley/internal/report/chart"
)

// WritePage writes the survey as a self-contained HTML page.
func (s *Survey) WritePage(w io.Writer) error {
	var label, features, cards []chart.HTML
	var rows [][]string
	if s.Sparse != nil {
		features = append(features, s.Sparse.card())
	} else if s.Label != nil {
		label = append(label, chart.Text("A guess: "+s.Label.Why+"."))
	}
	if s.Label != nil {
		label = append(label, chart.Gallery(s.Label.Values.card()))
	}
	for i := range s.Columns {
		c := &s.Columns[i]
		rows = append(rows, c.tableRow())
		if s.Label == nil || s.Label.Column != c.Name {
			cards = append(cards, c.card())
		}
	}
	header := []string{"column", "type", "values", "missing", "distinct", "min", "mean", "max"}
	_, err := io.WriteString(w, string(chart.Page(path.Base(s.Path.String())+": data profile",
		chart.Text(s.headline()),
		s.badRowsSection(),
		chart.Section("Label", label...),
		chart.Section("Features", chart.Gallery(features...)),
		chart.Section("Columns", chart.Gallery(cards...)),
		chart.Card("All columns", chart.Table(header, rows)),
		chart.Text("Rows: SHA-256 "+s.SHA256))))
	return err
}

func (s *Survey) badRowsSection() chart.HTML {
	if s.BadRows == 0 {
		return ""
	}
	parts := []chart.HTML{chart.Text("By reason: " + s.reasons() + ". They are excluded from the statistics below.")}
	for _, p := range s.Places {
		parts = append(parts, chart.Note(chart.Caution, fmt.Sprintf("%s:%d: %s", p.File, p.Line, p.Reason)))
	}
	return chart.Section(fmt.Sprintf("%s (%s)", plural(s.BadRows, "bad row"), percent(s.BadRows, s.Rows)), parts...)
}

func (c *Column) tableRow() []string {
	row := []string{c.Name, string(c.Type), thousands(c.Values), c.describeMissing(), distinct(c)}
	switch n := c.Numbers; {
	case c.Type == Time:
		return append(row, c.Times.First, "", c.Times.Last)
	case c.isNumeric():
		return append(row, number4(n.Min), number4(n.Mean), number4(n.Max))
	}
	return append(row, "", "", "")
}

func (c *Column) describeMissing() string {
	if c.Missing == 0 {
		return "0"
	}
	return thousands(c.Missing) + " (" + percent(c.Missing, c.Missing+c.Values) + ")"
}

func (c *Column) card() chart.HTML {
	var facts chart.Facts
	facts.Add("values", thousands(c.Values))
	facts.Add("missing", c.describeMissing())
	facts.Add("distinct", distinct(c))
	switch n := c.Numbers; c.Type {
	case Time:
		facts.Add("first", c.Times.First)
		facts.Add("median", c.writeTime(n.Quartiles[1]))
		facts.Add("last", c.Times.Last)
	case Integer, Number:
		facts.Add("min", number4(n.Min))
		facts.Add("mean", number4(n.Mean))
		facts.Add("max", number4(n.Max))
		facts.Add("lower quartile", number4(n.Quartiles[0]))
		facts.Add("median", number4(n.Quartiles[1]))
		facts.Add("upper quartile", number4(n.Quartiles[2]))
		facts.Add("std. deviation", number4(n.Std))
	case Text:
		facts.Add("mean words", number4(c.Texts.Words))
		facts.Add("mean bytes", number4(c.Texts.Bytes))
		facts.Add("longest", size(c.Texts.Most))
	}
	if c.NotNumbers > 0 {
		facts.Add("non-numeric", thousands(c.NotNumbers))
	}
	return chart.Card(c.Name+" · "+string(c.Type), c.distribution(), facts.HTML())
}

// distribution returns the chart that suits the column, or some of its values.
func (c *Column) distribution() chart.HTML {
	switch {
	case len(c.Histogram) > 0:
		return c.histogramChart()
	case c.Type == Category || c.Type == Boolean:
		return c.valueChart()
	case c.Type == ID || c.Type == Text:
		return chart.Text("such as " + short(c.examples(), 60))
	}
	return ""
}

func (s *SparseStats) card() chart.HTML {
	var facts chart.Facts
	facts.Add("columns", thousands(s.Columns))
	facts.Add("columns used", thousands(s.Used))
	facts.Add("nonzeros", thousands(s.Nonzeros))
	facts.Add("density", density(s.Density))
	facts.Add("min value", number4(s.Least))
	facts.Add("max value", number4(s.Most))
	facts.Add("min per row", thousands(s.MinRow))
	facts.Add("mean per row", number4(s.MeanRow))
	facts.Add("max per row", thousands(s.MaxRow))
	return chart.Card("Nonzeros per row", s.PerRow.distribution(), facts.HTML())
}

// histogramChart draws the histogram of a numeric or datetime column.
func (c *Column) histogramChart() chart.HTML {
	format := number4
	if c.Type == Time {
		format = c.writeTime
	}
	h := chart.Histogram{Name: c.Name}
	h.From, h.To = c.ends(format)
	for _, bin := range c.Histogram {
		label := format(bin.From)
		if c.Type != Integer || bin.To-bin.From != 1 {
			label += " to " + format(bin.To)
		}
		h.Counts = append(h.Counts, bin.Rows)
		h.Tips = append(h.Tips, fmt.Sprintf("%s: %s, %s", label, plural(bin.Rows, "row"), percent(bin.Rows, c.Values)))
	}
	return h.HTML()
}

// ends labels the ends of a histogram. An outer bin that collects outliers is labeled by its inner edge.
func (c *Column) ends(write func(float64) string) (from, to string) {
	first, last := c.Histogram[0], c.Histogram[len(c.Histogram)-1]
	from, to = write(first.From), write(last.To)
	if len(c.Histogram) > 2 {
		width := c.Histogram[1].To - c.Histogram[1].From
		if first.To-first.From > 1.5*width {
			from = "below " + write(first.To)
		}
		if last.To-last.From > 1.5*width {
			return from, write(last.From) + " and above"
		}
	}
	if c.Type == Integer && last.To-last.From == 1 {
		to = write(last.From)
	}
	return from, to
}

// valueChart draws a bar for each of the most frequent values.
func (c *Column) valueChart() chart.HTML {
	var bars chart.Bars
	for _, v := range c.Top[:min(8, len(c.Top))] {
		bars.Rows = append(bars.Rows, chart.Bar{Label: short(v.Text, profile.KeptBytes), Tip: plural(v.Rows, "row"),
			Values: []float64{float64(v.Rows)}, Texts: []string{percent(v.Rows, c.Values)}})
	}
	return bars.HTML()
}
