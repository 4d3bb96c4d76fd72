package chart

import (
	"cmp"
	"math"
	"slices"
)

// Bar is a row of a bar chart: one bar for each series.
type Bar struct {
	Label  string
	Values []float64 // those below 0 have no length
	Texts  []string  // written beside the bars
	Tone   Tone      // replaces the color of the series
	Tip    string    // shown when the pointer is over the bars
}

// Bars is a horizontal bar chart. It is HTML rather than SVG, so that the browser fits labels of any length.
type Bars struct {
	Series []string // their names, if there are several
	Rows   []Bar
	Scale  float64 // the value of a full bar, unless some value is larger
}

// HTML draws the chart, or returns nothing without rows.
func (c Bars) HTML() HTML {
	if len(c.Rows) == 0 {
		return ""
	}
	full := max(c.Scale, math.SmallestNonzeroFloat64)
	for _, row := range c.Rows {
		for _, x := range row.Values {
			full = max(full, x)
		}
	}
	var b builder
	b.printf("<div class=\"bars\">\n")
	for _, row := range c.Rows {
		b.printf(`<span title="%s">%[1]s</span><div`, row.Label)
		if row.Tip != "" {
			b.printf(` title="%s"`, row.Tip)
		}
		b.printf(">")
		for i, x := range row.Values {
			b.printf(`<div class="s%d %s"><i style="--share:%.4f"></i>%s</div>`, i%seriesColors, string(cmp.Or(row.Tone, Plain)), max(x, 0)/full, row.Texts[i])
		}
		b.printf("</div>\n")
	}
	b.printf("</div>\n")
	b.legend(c.Series)
	return b.html()
}

// Histogram is a small chart of vertical bars, of which only the two ends are labeled.
type Histogram struct {
	Name     string // for screen readers
	From, To string
	Counts   []int64
	Tips     []string // a description of each bar
}

// HTML draws the chart as SVG, or returns nothing without counts. Every count above 0 is visible.
func (h Histogram) HTML() HTML {
	if len(h.Counts) == 0 {
		return ""
	}
	const width, base = 320, 90
	most, step := slices.Max(h.Counts), width/float64(len(h.Counts))
	wide := min(step-min(2, step/5), 48)
	var b builder
	b.printf(`<svg class="histogram" viewBox="0 0 %d %d" role="img" aria-label="Histogram of %s, %s to %s; the highest bar is %s">`,
		width, base+18, h.Name, h.From, h.To, h.Tips[slices.Index(h.Counts, most)])
	for i, n := range h.Counts {
		if n > 0 {
			high := max(1.5, base*float64(n)/float64(most))
			b.printf(`<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" rx="2"><title>%s</title></rect>`,
				float64(i)*step+(step-wide)/2, base-high, wide, high, h.Tips[i])
		}
	}
	b.printf(`<path class="rule" d="M0 %d.5H%d"/><text y="%d">%s</text>`, base, width, base+15, h.From)
	b.printf(`<text x="%d" y="%d" text-anchor="end">%s</text></svg>`+"\n", width, base+15, h.To)
	return b.html()
}

// Table returns a table whose first column names the rows, or nothing without rows. A large one scrolls.
func Table(header []string, rows [][]string) HTML {
	return table("plain", header, rows, func(b *builder, _, _ int, text string) { b.printf("<td>%s</td>", text) })
}

// Matrix is Table with a shade from 0 to 1 for each cell behind the first column.
func Matrix(header []string, rows [][]string, shade func(row, column int) float64) HTML {
	return table("matrix", header, rows, func(b *builder, row, column int, text string) {
		b.printf(`<td style="--share:%.3f">%s</td>`, shade(row, column), text)
	})
}

func table(class string, header []string, rows [][]string, cell func(b *builder, row, column int, text string)) HTML {
	if len(rows) == 0 {
		return ""
	}
	var b builder
	b.printf(`<div class="scroll"><table class="%s"><thead><tr>`, class)
	for _, name := range header {
		b.printf(`<th title="%s">%[1]s</th>`, name)
	}
	b.printf("</tr></thead>\n")
	for i, row := range rows {
		b.printf(`<tr><th title="%s">%[1]s</th>`, row[0])
		for j, text := range row[1:] {
			cell(&b, i, j, text)
		}
		b.printf("</tr>\n")
	}
	b.printf("</table></div>\n")
	return b.html()
}
