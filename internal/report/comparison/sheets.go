package comparison

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/report/chart"
	"parley/internal/report/display"
)

// line is one metric or setting with its value in each run. It is a row in the side-by-side table, and a column in the
// ranking.
type line struct {
	title chart.Cell
	cells []chart.Cell // one for each run
}

func newLine(title string, runs []*Run, text func(*Run) string) line {
	return line{title: chart.Cell{Text: title}, cells: cells(buffer.Map(runs, text)...)}
}

// metricLines returns metrics of a set of rows. best has the runs to mark, by metric.
func metricLines(runs []*Run, set, prefix string, names []string, best map[string][]*Run) (lines []line) {
	for _, name := range names {
		l := newLine(prefix+name, runs, func(r *Run) string { return number(r.score(set, name)) })
		l.title.Descending = job.HigherIsBetter(name)
		for i, r := range runs {
			l.cells[i].Best = slices.Contains(best[name], r)
		}
		lines = append(lines, l)
	}
	return lines
}

// settingLines returns the settings that differ, each cut to a width in characters.
func settingLines(runs []*Run, width int) (lines []line) {
	keys := slices.DeleteFunc(Differing(runs), func(key string) bool { return key == "data.stage" }) // a location, in the output
	if i := slices.IndexFunc(keys, func(key string) bool { return !strings.HasPrefix(key, "data.") }); i > 0 {
		keys = slices.Concat(keys[i:], keys[:i]) // paths and lists of features are wide, so they come last
	}
	for _, key := range keys {
		l := line{title: chart.Cell{Text: key}, cells: cells(settings(runs, key)...)}
		for i, r := range runs {
			text := &l.cells[i].Text
			if strings.HasPrefix(string(r.Settings[key]), `"`) {
				*text = r.Setting(key)
			} else if first, rest, _ := strings.Cut(*text, " "); r.chosen[key] && len(first) > 10 { // a computed number
				if x, err := strconv.ParseFloat(first, 64); err == nil {
					*text = strings.TrimSpace(fmt.Sprintf("%.4g %s", x, rest))
				}
			}
			*text = display.Shorten(*text, width)
		}
		lines = append(lines, l)
	}
	return lines
}

func figureLines(runs []*Run) (lines []line) {
	for _, f := range figuresOf(runs) {
		title := strings.Replace(f.title, "of training", "seconds of training", 1)
		lines = append(lines, newLine(title, runs, func(r *Run) string { return f.of(r.Report) }))
	}
	return lines
}

func warningsOf(r *Run) string {
	codes := buffer.Map(r.Report.Warnings, func(w param.Warning) string { return w.Code })
	if codes == nil {
		return "-"
	}
	return strings.Join(slices.Compact(codes), ", ")
}

// warningLines returns a line if any run has warnings.
func warningLines(runs []*Run) []line {
	if !slices.ContainsFunc(runs, func(r *Run) bool { return len(r.Report.Warnings) > 0 }) {
		return nil
	}
	return []line{newLine("warnings", runs, warningsOf)}
}

// columns returns the table with a column for each run: validation metrics, settings, and then the rest. best refers
// to the set main.
func (p Page) columns(runs []*Run, main string, best map[string][]*Run) chart.HTML {
	bySet := map[string][]line{}
	for _, set := range sets {
		var marks map[string][]*Run
		if set == main {
			marks = best
		}
		bySet[set] = metricLines(runs, set, set+" ", metricNames(runs, set), marks)
	}
	first, last := slices.Concat(bySet["test"], bySet["holdout"]), bySet["train"]
	if first == nil {
		first, last = last, nil
	}
	s := chart.Sheet{Label: "Runs side by side", Header: cells("run")}
	s.Header = append(s.Header, buffer.Map(runs, p.name)...)
	for _, l := range slices.Concat(first, warningLines(runs), settingLines(runs, 400), last, figureLines(runs)) {
		s.Rows = append(s.Rows, append([]chart.Cell{l.title}, l.cells...))
	}
	return chart.Card("Metrics, and the settings that differ", s.HTML())
}

// ranking returns the table with a row for each run.
func (p Page) ranking(g *group, best map[string][]*Run) chart.HTML {
	title := fmt.Sprintf("Metrics on the %s rows, and the settings that differ", strings.Replace(g.set, "train", "training", 1))
	s := chart.Sheet{Label: title, Header: cells("run"), Sortable: true}
	for _, r := range g.runs {
		s.Rows = append(s.Rows, []chart.Cell{p.name(r)})
	}
	times := slices.DeleteFunc(figureLines(g.runs), func(l line) bool {
		return !slices.Contains([]string{"epochs", "seconds", "window", "version"}, l.title.Text)
	})
	for _, l := range slices.Concat(metricLines(g.runs, g.set, "", g.metrics(), best), settingLines(g.runs, 60), times, warningLines(g.runs)) {
		s.Header = append(s.Header, l.title)
		for i, c := range l.cells {
			s.Rows[i] = append(s.Rows[i], c)
		}
	}
	return chart.Card(title, s.HTML())
}
