package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/report/chart"
	"parley/internal/report/display"
)

// sideBySide is how many runs a page shows as columns, and in one chart.
const sideBySide = 6

// maxChartedGroups bounds the groups whose curves a page draws.
const maxChartedGroups = 10

// fileStyle keeps keys and hashes whole on a narrow screen, where a table scrolls instead. The cluster's pages have
// these rules in their style sheet.
const fileStyle = "<style>.sheet:not(.sortable) :is(th, td) { overflow-wrap: break-word; } .sheet:not(.sortable) td { max-width: 22rem; }</style>\n"

// Page compares runs in HTML, with a section for each group of runs on the same data.
type Page struct {
	// Link returns the address of a run's own page. With it the runs also get checkboxes. It may be nil.
	Link func(name string) string
}

// HTML returns the body of the page.
func (p Page) HTML(runs []*Run) chart.HTML {
	var alone []*Run
	var groups []*group
	for _, g := range groupsOf(buffer.Map(runs, (*Run).Effective)) {
		if len(g.runs) > 1 || len(runs) == 1 {
			groups = append(groups, g)
		} else {
			alone = append(alone, g.runs[0])
		}
	}
	var body strings.Builder
	if p.Link == nil {
		body.WriteString(fileStyle)
	}
	body.WriteString(string(p.overview(groups, len(alone))))
	for i, g := range groups {
		body.WriteString(string(chart.Anchor(anchorOf(i)) + p.section(g, i < maxChartedGroups)))
	}
	if len(alone) > 0 {
		body.WriteString(string(chart.Anchor(anchorOf(len(groups))) + p.unranked(alone)))
	}
	return chart.HTML(body.String())
}

func anchorOf(group int) string { return "data-" + strconv.Itoa(group+1) }

const unrankedTitle = "Runs without a counterpart on the same data"

// overview lists the groups with their best runs, if the page has several sections.
func (p Page) overview(groups []*group, alone int) chart.HTML {
	if len(groups)+min(alone, 1) < 2 {
		return ""
	}
	s := chart.Sheet{Label: "Datasets", Header: cells("data", "best run", "by", "runs")}
	for i, g := range groups {
		row := cells(g.title(), "-", "-", strconv.Itoa(len(g.runs)))
		row[0].Link = "#" + anchorOf(i)
		if slices.ContainsFunc(groups, func(o *group) bool { return o != g && o.title() == g.title() }) {
			row[0].Text += " (" + g.distinction(groups) + ")"
		}
		if g.by != "" {
			row[1], row[2].Text = p.owner(g.winners(g.by)), g.set+" "+g.by+" "+number(g.runs[0].score(g.set, g.by))
		}
		s.Rows = append(s.Rows, row)
	}
	if alone > 0 {
		s.Rows = append(s.Rows, append([]chart.Cell{{Text: "other data", Link: "#" + anchorOf(len(groups))}}, cells("-", "-", strconv.Itoa(alone))...))
	}
	return chart.Card("Best run on each dataset", s.HTML())
}

func (g *group) title() string { return g.runs[0].dataName() }

// distinction returns the facts by which a group differs from the others of its title.
func (g *group) distinction(all []*group) string {
	own := slices.DeleteFunc(slices.Clone(g.facts), func(fact string) bool {
		return !slices.ContainsFunc(all, func(o *group) bool { return o.title() == g.title() && !slices.Contains(o.facts, fact) })
	})
	return cmp.Or(strings.Join(own, ", "), g.set)
}

// dataName returns the end of the path of a run's training data, or its table.
func (r *Run) dataName() string {
	parts := strings.Split(strings.TrimRight(r.Setting("data.train.path"), "/"), "/")
	name := parts[len(parts)-1]
	if len(parts) > 1 && strings.ContainsAny(name, "*?") {
		name = parts[len(parts)-2] + "/" + name
	}
	return cmp.Or(r.Setting("data.train.table"), name, "data "+shortHash(r.Report.DataSHA256))
}

func (p Page) section(g *group, charted bool) chart.HTML {
	facts := slices.Concat([]string{display.Plural(len(g.runs), "run")}, g.runs[0].settingsWith("data.train.path"), g.facts)
	parts := append([]chart.HTML{chart.Text(strings.Join(facts, " · "))}, g.notes()...)
	var leaders []chart.Leader
	best := map[string][]*Run{}
	for _, name := range g.metrics() {
		if best[name] = g.winners(name); best[name] != nil {
			leaders = append(leaders, chart.Leader{Tile: chart.Tile{Name: "Best " + g.set + " " + name, Value: number(best[name][0].score(g.set, name))}, Owner: p.owner(best[name])})
		}
		if len(best[name]) == len(g.runs) {
			best[name] = nil // all runs tie, so none is marked
		}
	}
	parts = append(parts, chart.Leaders(leaders))
	if len(g.runs) > sideBySide {
		parts = append(parts, p.ranking(g, best))
	} else {
		parts = append(parts, p.columns(g.runs, g.set, best))
	}
	if charted {
		parts = append(parts, curves(g.runs, g.by))
	}
	return chart.Section(g.title(), parts...)
}

// metrics returns the names of the group's metrics, first the one that orders it.
func (g *group) metrics() []string {
	names := metricNames(g.runs, g.set)
	if i := slices.Index(names, g.by); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, g.by)
	}
	return names
}

// notes say where a comparison is doubtful or left out.
func (g *group) notes() (notes []chart.HTML) {
	if g.set == "train" && len(g.runs) > 1 && !g.runs[0].unsupervised {
		notes = append(notes, chart.Note(chart.Caution, "These metrics are of the training rows, so they favor overfitting. Set data.holdout or data.test to compare models."))
	}
	byCause := map[string][]string{}
	for _, name := range g.metrics() {
		if cause := g.conflict(name); cause != "" {
			byCause[cause] = append(byCause[cause], name)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		notes = append(notes, chart.Note(chart.Caution, fmt.Sprintf("Not comparable: %s. The runs differ in %s.", strings.Join(byCause[cause], ", "), cause)))
	}
	return notes
}

// unranked shows the runs that are alone in their groups.
func (p Page) unranked(runs []*Run) chart.HTML {
	note := chart.Text("No other run has the same training data, evaluated rows and labels, so none is marked as the best.")
	if len(runs) <= sideBySide {
		return chart.Section(unrankedTitle, note, p.columns(runs, "", nil), curves(runs, ""))
	}
	s := chart.Sheet{Label: unrankedTitle, Header: cells("run", "metric", "value", "model.kind", "data", "measured on"), Sortable: true}
	for _, r := range runs {
		set, name := r.mainSet(), "-"
		if i := slices.IndexFunc(rankedBy, func(name string) bool { return has(r.metrics(set), name) }); i >= 0 {
			name = rankedBy[i]
		}
		s.Rows = append(s.Rows, append([]chart.Cell{p.name(r)}, cells(set+" "+name, number(r.score(set, name)), r.Setting("model.kind"), r.dataName(), strings.Join(r.basis(), " · "))...))
	}
	return chart.Section(unrankedTitle, note, chart.Card(display.Plural(len(runs), "run"), s.HTML()))
}

// owner names the first of the runs that share a best value.
func (p Page) owner(winners []*Run) chart.Cell {
	c := p.name(winners[0])
	if c.Choice = ""; len(winners) > 1 {
		c.Text += fmt.Sprintf(" and %d more", len(winners)-1)
	}
	return c
}

func (p Page) name(r *Run) chart.Cell {
	if p.Link == nil {
		return chart.Cell{Text: r.Name}
	}
	return chart.Cell{Text: r.Name, Link: p.Link(r.Name), Choice: r.Name}
}

func cells(texts ...string) []chart.Cell {
	return buffer.Map(texts, func(text string) chart.Cell { return chart.Cell{Text: text} })
}

// number writes a metric with five decimals, or with five significant digits if it is far from 1.
func number(x float64) string {
	switch size := math.Abs(x); {
	case math.IsNaN(x):
		return "-"
	case x == 0 || size >= 0.01 && size < 100:
		return strconv.FormatFloat(x, 'f', 5, 64)
	case size >= 100 && size < 1e9:
		return strconv.FormatFloat(x, 'f', 2, 64)
	}
	return fmt.Sprintf("%#.5g", x)
}
