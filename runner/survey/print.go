package survey

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/feature/fitting"
	"parley/internal/linalg/buffer"
	"parley/internal/report/display"
)

// Width is the number of columns of a terminal that Print needs to show everything.
const Width = 100

// Print writes the survey for display, in lines of at most Width characters except for paths and reasons. width is that
// of the terminal, or 0. A terminal gets one note for similar columns, and a narrow one no histograms.
func (s *Survey) Print(w io.Writer, width int) error {
	if width > 0 {
		s = new(*s)
		s.Decisions = slices.Concat(fitting.Folded(s.Decisions))
	}
	width = cmp.Or(width, Width)
	var b strings.Builder
	display.Fprintf(&b, "%s\n%s\n", s.Path, s.headline())
	if s.Table != nil {
		display.Fprintf(&b, "%s\n", s.Table)
		for _, w := range s.Table.Warnings {
			display.Fprintf(&b, "warning: %s\n", w.Message)
		}
	}
	s.printBad(&b)
	if s.BadRows < s.Rows {
		if s.Sparse != nil {
			s.Sparse.print(&b)
			s.printDecisions(&b, width)
		} else {
			s.printColumns(&b, width)
		}
		s.printLabel(&b, width)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// headline summarizes the format and the size of the data.
func (s *Survey) headline() string {
	text := fmt.Sprintf("%s, %s, ", s.Format, plural(s.Rows, "row"))
	if s.Sparse == nil {
		text += plural(int64(len(s.Columns)), "column") + ", "
	}
	return text + fmt.Sprintf("%s of text in %s", size(s.Bytes), plural(int64(s.Files), "file"))
}

// plural writes a number of things.
func plural(n int64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return thousands(n) + " " + thing + "s"
}

func (s *Survey) printBad(b *strings.Builder) {
	if s.BadRows == 0 {
		return
	}
	display.Fprintf(b, "\n%s (%s), excluded from the statistics below: %s\n", plural(s.BadRows, "bad row"), percent(s.BadRows, s.Rows), s.reasons())
	for _, p := range s.Places {
		display.Fprintf(b, "  %s:%d: %s\n", p.File, p.Line, p.Reason)
	}
	if more := s.BadRows - int64(len(s.Places)); more > 0 {
		display.Fprintf(b, "  and %s more\n", thousands(more))
	}
	if s.BadRows == s.Rows {
		display.Fprintf(b, "  All rows are bad: is %s the format? Set another with --format, or name the columns of a file without a header with --columns.\n", s.Format)
	}
}

func (s *Survey) reasons() string {
	parts := buffer.Map(s.Reasons, func(r fitting.BadRowCount) string { return r.Code + " " + thousands(r.Rows) })
	return strings.Join(parts, ", ")
}

// The widths of a column's summary in the table: three numbers and a histogram, or a text.
const (
	numberWidth  = 10
	chartWidth   = 12
	summaryWidth = 3*(numberWidth+2) + chartWidth
)

func (s *Survey) printColumns(b *strings.Builder, width int) {
	name, kinds := 6, 4
	for i := range s.Columns {
		name = max(name, min(20, utf8.RuneCountInString(s.Columns[i].Name)))
		kinds = max(kinds, len(s.Columns[i].Type))
	}
	counts, narrow := 11, name+kinds+26+summaryWidth > width && width < Width
	if narrow {
		name, counts = min(name, 22-kinds), 9
	}
	row := func(cells ...string) {
		line := fmt.Sprintf("%-*s  %-*s  %7s  %*s  %s", name, cells[0], kinds, cells[1], cells[2], counts, cells[3], cells[4])
		if narrow {
			line = short(strings.TrimRight(strings.TrimSuffix(line, "histogram"), string(blocks)), max(width, 80))
		}
		display.Fprintln(b, strings.TrimRight(line, " "))
	}
	b.WriteByte('\n')
	row("column", "type", "missing", "distinct", numbersOf("min", "mean", "max")+"histogram")
	for i := range s.Columns {
		c := &s.Columns[i]
		missing := percent(c.Missing, c.Missing+c.Values)
		if c.Missing == 0 {
			missing = "-"
		}
		row(short(c.Name, name), string(c.Type), missing, distinct(c), c.summary())
	}
	s.printDecisions(b, width)
	for i := range s.Columns {
		if c := &s.Columns[i]; c.NotNumbers > 0 {
			display.Fprintf(b, "%s: %s: correct them, or list them in data.missing\n", short(c.Name, name), c.describeNonNumeric())
		}
	}
}

// printDecisions prints the decisions of type inference that the table does not show.
func (s *Survey) printDecisions(b *strings.Builder, width int) {
	for i := range s.Decisions {
		d := &s.Decisions[i]
		if d.Plain() {
			continue
		}
		line := ""
		for word := range strings.FieldsSeq(d.String()) {
			if utf8.RuneCountInString(line)+utf8.RuneCountInString(word) > width {
				display.Fprintln(b, strings.TrimRight(line, " "))
				line = "  "
			}
			line += word + " "
		}
		display.Fprintln(b, strings.TrimRight(line, " "))
	}
}

// describeNonNumeric describes the non-numeric values of a mostly numeric column.
func (c *Column) describeNonNumeric() string {
	return fmt.Sprintf("%s of %s cells are not numeric, such as %s", thousands(c.NotNumbers), thousands(c.Values), quoted(short(c.NotNumber, 24)))
}

func numbersOf(least, mean, most string) string {
	return fmt.Sprintf("%*s  %*s  %*s  ", numberWidth, least, numberWidth, mean, numberWidth, most)
}

// summary describes the values of a column in at most summaryWidth characters.
func (c *Column) summary() string {
	n := c.Numbers
	switch {
	case c.Type == Empty:
		return "missing in every row"
	case c.Type == Vector:
		return plural(int64(c.Length), "number")
	case c.Type == Unread:
		return "unsupported type"
	case c.Type == Time && c.dateless:
		return numbersOf(c.Times.First, "", c.Times.Last) + c.bars()
	case c.Type == Time:
		return numbersOf(c.Times.First[:10], "", c.Times.Last[:10]) + c.bars()
	case c.Type == Integer || c.Type == Number:
		return numbersOf(number4(n.Min), number4(n.Mean), number4(n.Max)) + c.bars()
	case c.Type == ID:
		return short("such as "+c.examples(), summaryWidth)
	case c.Type == Text:
		return short(fmt.Sprintf("%s words, %s bytes on average, up to %s", number4(c.Texts.Words), number4(c.Texts.Bytes), size(c.Texts.Most)), summaryWidth)
	}
	text := ""
	for _, v := range c.Top {
		next := short(v.Text, 20) + " " + percent(v.Rows, c.Values)
		if text != "" {
			next = text + ", " + next
		}
		if utf8.RuneCountInString(next) > summaryWidth {
			break
		}
		text = next
	}
	return text
}

func (c *Column) examples() string {
	texts := buffer.Map(c.Top[:min(3, len(c.Top))], func(v ValueCount) string { return short(v.Text, 20) })
	return strings.Join(texts, ", ")
}

var blocks = []rune(" ▁▂▃▄▅▆▇█")

// bars draws the histogram as a sparkline of at most chartWidth characters. Only empty bins are blank.
func (c *Column) bars() string {
	if len(c.Histogram) == 0 {
		return ""
	}
	perBar := (len(c.Histogram) + chartWidth - 1) / chartWidth
	rows := make([]int64, (len(c.Histogram)+perBar-1)/perBar)
	for i, bin := range c.Histogram {
		rows[i/perBar] += bin.Rows
	}
	text, most := "", max(1, slices.Max(rows))
	for _, n := range rows {
		text += string(blocks[(n*int64(len(blocks)-1)+most-1)/most])
	}
	return text
}

func (s *SparseStats) print(b *strings.Builder) {
	columns := thousands(s.Columns)
	if s.Hashed {
		columns += " hashed"
	}
	display.Fprintf(b, "\ncolumns    %s, of which %s are used\n", columns, thousands(s.Used))
	display.Fprintf(b, "nonzeros   %s, density %s; values %s to %s\n", thousands(s.Nonzeros), density(s.Density), number4(s.Least), number4(s.Most))
	display.Fprintf(b, "per row    %s to %s, %s on average   %s\n", thousands(s.MinRow), thousands(s.MaxRow), number4(s.MeanRow), s.PerRow.bars())
}

func density(share float64) string { return number4(100*share) + "%" }

// balanceLines is the number of classes that are listed.
const balanceLines = 5

func (s *Survey) printLabel(b *strings.Builder, width int) {
	if s.Label == nil {
		none := "no column is eligible"
		if s.Sparse != nil {
			none = "the rows are unlabeled; give the label file with --labels"
		}
		display.Fprintf(b, "\nlabel      none: %s\n", none)
		return
	}
	c, name := s.Label.Values, s.Label.Column
	if name != "" {
		name = short(name, 40) + ", "
	}
	display.Fprintf(b, "\nlabel      %s%s\n", name, s.Label.Why)
	for _, leak := range s.Label.Leaks {
		display.Fprintf(b, "           suspected leakage: %s alone predicts it almost perfectly\n", short(leak, 30))
	}
	if n := c.Numbers; n != nil && c.Distinct > topValues {
		display.Fprintf(b, "           %s to %s, mean %s, standard deviation %s\n", number4(n.Min), number4(n.Max), number4(n.Mean), number4(n.Std))
		display.Fprintf(b, "           lower quartile %s, median %s, upper quartile %s\n",
			number4(n.Quartiles[0]), number4(n.Quartiles[1]), number4(n.Quartiles[2]))
		return
	}
	line := func(name string, rows int64, bar string) {
		display.Fprintln(b, fmt.Sprintf("           %-20s %13s %6s%s", name, thousands(rows), percent(rows, c.Values), bar))
	}
	listed, rest := c.Top[:min(balanceLines, len(c.Top))], c.Values
	for _, v := range listed {
		rest -= v.Rows
		line(short(v.Text, 20), v.Rows, " "+strings.Repeat("█", int(1+(int64(min(40, max(width-54, 1)))*v.Rows-1)/c.Top[0].Rows)))
	}
	if more := c.Distinct - int64(len(listed)); more > 0 {
		line("and "+thousands(more)+" more", rest, "")
	}
}
