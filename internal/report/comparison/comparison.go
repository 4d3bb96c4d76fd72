// Package comparison compares finished runs. New builds a Run from a job file and a report, and its History from
// events. Table returns the rows that parley runs prints: the settings in which the runs differ, their metrics and
// their times. Page renders the comparison for parley runs --html and for a node's web UI; it ranks runs only if they
// were measured on the same rows. The functions are pure.
package comparison

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan/choice"
	"parley/internal/process/panics"
)

// Run is a job with its results.
type Run struct {
	Name     string
	Report   *artifact.Report           // nil if the job is not done; such a run cannot be compared
	Settings map[string]json.RawMessage // by key, such as optimizer.rate
	History  History                    // empty unless the caller fills it

	chosen       map[string]bool // the settings that Parley has chosen
	standardized bool            // whether model.l2 applies to the weights of standardized features
	unsupervised bool
}

// New returns a run by its job file, as JSON, and its report.
func New(name string, spec []byte, report *artifact.Report) (*Run, error) {
	d := json.NewDecoder(bytes.NewReader(spec))
	d.UseNumber() // as it was written
	var settings map[string]any
	if err := d.Decode(&settings); err != nil {
		return nil, param.Errorf(param.Corrupt, "%s: the job file: %w", name, err)
	}
	r := &Run{Name: name, Report: report, Settings: map[string]json.RawMessage{}, chosen: map[string]bool{}}
	flatten(r.Settings, "", settings)
	delete(r.Settings, "data.earlier") // long, and model.init_sha256 stands for it
	if key := "data.quality.max_bad_rows"; string(r.Settings[key]) == "0" {
		delete(r.Settings, key) // the default, which some other settings make explicit
	}
	var j job.Job
	r.standardized = json.Unmarshal(spec, &j) == nil && !j.Run.HasRawUnits() && !j.Model.RawPenalty && !j.Method().RawRows
	if report != nil {
		// The job file has only placeholders for these keys, and the reports of earlier releases lack some of the values.
		for _, key := range j.Model.AutoKeys {
			r.Settings[key] = json.RawMessage(`"auto"`)
		}
		r.applyDecisions()
	}
	r.unsupervised = j.Model.Kind != "" && !j.Model.About().Supervised() && !j.Model.About().RunsCode
	return r, nil
}

// applyDecisions replaces the placeholders that the job file has where Parley chose the value.
func (r *Run) applyDecisions() {
	for _, text := range r.Report.Decisions {
		var d choice.Decision
		if json.Unmarshal(text, &d) == nil && strings.Contains(d.Key, ".") {
			flatten(r.Settings, "", map[string]any{d.Key: d.Value})
			r.chosen[d.Key] = true
		}
	}
}

// flatten sets the values of an object by their paths. Lists are values.
func flatten(into map[string]json.RawMessage, path string, object map[string]any) {
	for key, value := range object {
		if path != "" {
			key = path + "." + key
		}
		if inner, ok := value.(map[string]any); ok {
			flatten(into, key, inner)
			continue
		}
		text := panics.Must(json.Marshal(value)) // it comes from JSON
		into[key] = text
	}
}

// locationKeys are the settings that only name a run or its files.
var locationKeys = []string{"name", "output", "run.checkpoint.to"}

// isInternal reports whether a setting is derived by Parley, and is not a key of the job file. The exceptions are the
// hashes of a warm start's model and of a user's code, which identify them where their paths do not.
func isInternal(key string) bool {
	t := reflect.TypeFor[job.Job]()
	for name := range strings.SplitSeq(key, ".") {
		field, ok := jsonField(t, name)
		if !ok {
			return false
		}
		if field.Tag.Get("jsonschema") == "-" {
			return key != "model.init_sha256" && key != "model.code_sha256"
		}
		t = field.Type
	}
	return false
}

// jsonField returns the field that has a name in JSON, if t is a struct or a pointer to one.
func jsonField(t reflect.Type, name string) (reflect.StructField, bool) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct {
		for _, field := range reflect.VisibleFields(t) {
			if tagged, _, _ := strings.Cut(field.Tag.Get("json"), ","); tagged == name {
				return field, true
			}
		}
	}
	return reflect.StructField{}, false
}

// Differing returns the settings that are not the same in all runs, in order.
func Differing(runs []*Run) (keys []string) {
	all := map[string]json.RawMessage{}
	for _, r := range runs {
		maps.Copy(all, r.Settings)
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		same := !slices.ContainsFunc(runs, func(r *Run) bool { return !bytes.Equal(r.Settings[key], runs[0].Settings[key]) })
		if !same && !slices.Contains(locationKeys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// settings formats the value of a setting for each run. For a list, such as data.features, it leaves out the items that
// all runs have. A list of numbers, such as model.hidden, stays whole, since their places matter.
func settings(runs []*Run, key string) []string {
	text, lists := make([]string, len(runs)), make([][]string, len(runs))
	for i, r := range runs {
		var items []json.RawMessage
		json.Unmarshal(r.Settings[key], &items) // items stays empty if the value is not a list
		lists[i] = buffer.Map(items, func(item json.RawMessage) string { return string(item) })
	}
	everywhere := func(item string) bool {
		isNumber := json.Unmarshal([]byte(item), new(float64)) == nil
		return !isNumber && !slices.ContainsFunc(lists, func(l []string) bool { return !slices.Contains(l, item) })
	}
	for i, r := range runs {
		switch value, ok := r.Settings[key]; {
		case lists[i] != nil:
			text[i] = strings.Join(slices.DeleteFunc(slices.Clone(lists[i]), everywhere), " ")
		case ok:
			text[i] = strings.Trim(string(value), `"`)
		}
		text[i] = cmp.Or(text[i], "-")
	}
	if key == "model.l2" {
		markStandardized(runs, text)
	}
	return text
}

// markStandardized appends "(standardized)" to the automatic L2 strengths if other runs have explicit ones. The former
// apply to standardized features, so the numbers are not comparable.
func markStandardized(runs []*Run, strengths []string) {
	var automatic []int
	explicit := false
	for i, r := range runs {
		switch {
		case strengths[i] == "0" || strengths[i] == "-": // the same in all units
		case r.standardized:
			automatic = append(automatic, i)
		default:
			explicit = true
		}
	}
	if explicit {
		for _, i := range automatic {
			strengths[i] += " (standardized)"
		}
	}
}

// sets are the sets of rows that metrics are of.
var sets = []string{"train", "test", "holdout"}

// Row is a line of a table, with one cell for each run.
type Row struct {
	Title string
	Cells []Cell
}

// Cell is a value of a run; "-" where it has none.
type Cell struct {
	Text string
	Best bool // of a metric that is not the same in all runs
}

// Table returns the settings that differ, the metrics, and the figures of the runs.
func Table(runs []*Run) (rows []Row) {
	add := func(title string, cell func(r *Run) Cell) {
		rows = append(rows, Row{Title: title, Cells: buffer.Map(runs, cell)})
	}
	for _, key := range slices.DeleteFunc(Differing(runs), isInternal) {
		row := Row{Title: key}
		row.Cells = buffer.Map(settings(runs, key), func(text string) Cell { return Cell{Text: text} })
		rows = append(rows, row)
	}
	for _, set := range sets {
		for _, name := range metricNames(runs, set) {
			winners := (&group{runs: runs, set: set}).winners(name)
			differ := slices.ContainsFunc(runs, func(r *Run) bool { return has(r.metrics(set), name) && !slices.Contains(winners, r) })
			add(set+" "+name, func(r *Run) Cell {
				return Cell{Text: value(r.metrics(set), name, 5), Best: differ && slices.Contains(winners, r)}
			})
		}
	}
	for _, f := range figuresOf(runs) {
		add(f.title, func(r *Run) Cell { return Cell{Text: f.of(r.Report)} })
	}
	return rows
}

// figure is a fact about a run, beside its metrics.
type figure struct {
	title string
	of    func(r *artifact.Report) string
}

// figuresOf returns the figures that some runs are compared by.
func figuresOf(runs []*Run) []figure {
	if slices.ContainsFunc(runs, func(r *Run) bool { return r.Report.Publication != nil }) {
		return slices.Concat(figures, publicationFigures)
	}
	return figures
}

// publicationFigures tell the runs of a job with run.publish apart, whose settings are mostly the same.
var publicationFigures = []figure{
	{"window", func(r *artifact.Report) string { return cmp.Or(r.Window.String(), "-") }},
	{"version", func(r *artifact.Report) string { return versionOf(r.Publication) }},
}

func versionOf(p *artifact.Publication) string {
	switch {
	case p == nil:
		return "-"
	case p.Rejected():
		return "rejected"
	case p.Version == 0: // a cluster's report does not know the number
		return "passed"
	case p.RollbackOf > 0:
		return fmt.Sprintf("%d (rollback to %d)", p.Version, p.RollbackOf)
	}
	return fmt.Sprint(p.Version)
}

// figures are those that all runs have.
var figures = []figure{
	{"epochs", func(r *artifact.Report) string { return fmt.Sprint(r.Epochs) }},
	{"rows", func(r *artifact.Report) string { return fmt.Sprint(r.Rows) }},
	{"seconds", func(r *artifact.Report) string { return fmt.Sprintf("%.2f", r.Seconds.Total) }},
	{"of training", func(r *artifact.Report) string { return fmt.Sprintf("%.2f", r.Seconds.Train) }},
	{"restarts", func(r *artifact.Report) string { return fmt.Sprint(r.Restarts) }},
	{"model", func(r *artifact.Report) string { return shortHash(r.ModelSHA256) }},
	{"data", func(r *artifact.Report) string { return shortHash(r.DataSHA256) }},
}

func shortHash(sha string) string { return sha[:min(12, len(sha))] }

// metrics are those of a set of rows.
func (r *Run) metrics(set string) artifact.MetricValues { return metricsOf(&r.Report.Metrics, set) }

func metricsOf(m *artifact.Metrics, set string) artifact.MetricValues {
	return map[string]artifact.MetricValues{"train": m.Train, "test": m.Test, "holdout": m.Holdout}[set]
}

func has(v artifact.MetricValues, name string) bool { _, ok := v[name]; return ok }

// value writes a metric with so many decimals as long as that is readable.
func value(of artifact.MetricValues, name string, decimals int) string {
	switch v, ok := of[name]; {
	case !ok:
		return "-"
	case math.Abs(v) >= 1e6:
		return fmt.Sprintf("%.4g", v)
	default:
		return fmt.Sprintf("%.*f", decimals, v)
	}
}

// Metrics returns the metrics of one run, a row each, with a cell for each of the sets
// of rows that it has some of.
func Metrics(m *artifact.Metrics) (of []string, rows []Row) {
	for _, set := range sets {
		if len(metricsOf(m, set)) > 0 {
			of = append(of, set)
		}
	}
	if len(of) == 0 {
		return nil, nil
	}
	shown := maps.Clone(metricsOf(m, of[0])) // als has no metrics of its training rows
	last := metricsOf(m, of[len(of)-1])
	for _, name := range new(job.Retrieval).Metrics() { // a user's model has these only for held-out rows
		if x, ok := last[name]; ok {
			shown[name] = x
		}
	}
	for _, name := range artifact.MetricNames(shown) {
		if name == "rows" { // of a sample
			continue
		}
		row := Row{Title: name}
		row.Cells = buffer.Map(of, func(set string) Cell { return Cell{Text: value(metricsOf(m, set), name, 4)} })
		rows = append(rows, row)
	}
	return of, rows
}
