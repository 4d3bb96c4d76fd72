// Package retraining shows how the versions of an output have developed. A [Report] has the table that parley model
// versions prints, and the page of its --html. [Differences] also serves the page of a job in the web UI. All functions
// are pure.
package retraining

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/plan"
)

// Report has the models of an output.
type Report struct {
	Versions []versions.Summary // oldest first
	Rejected *versions.Summary  // the rejected model if it is the latest, or nil
	// Earlier is the rejected model if it is not the latest, or nil. Only the page shows it, after the version
	// EarlierAfter.
	Earlier      *versions.Summary
	EarlierAfter int
	// StreamRequires has the requirements of the output's stream, whose versions do not record them.
	StreamRequires require.List
	// MainMetric chooses the metric that says most about a model, or returns "".
	MainMetric func(artifact.MetricValues) string
}

// models returns the versions, followed by the rejected model.
func (r Report) models() []versions.Summary {
	if r.Rejected == nil {
		return r.Versions
	}
	return append(slices.Clone(r.Versions), *r.Rejected)
}

// modelsWithEarlier is models with the earlier rejected one in its place. That is left out if it has been promoted, or
// if the version that has followed it is no longer kept.
func (r Report) modelsWithEarlier() []versions.Summary {
	all := r.models()
	next := slices.IndexFunc(all, func(s versions.Summary) bool { return s.Version == r.EarlierAfter+1 })
	isPromoted := func(s versions.Summary) bool { return s.ModelSHA256 == r.Earlier.ModelSHA256 }
	if r.Earlier == nil || next < 0 || slices.ContainsFunc(all[next:], isPromoted) {
		return all
	}
	return slices.Insert(slices.Clone(all), next, *r.Earlier)
}

// requirements returns those of the latest model that has any. A model that was published by hand may have none.
func (r Report) requirements() (all require.List) {
	if r.StreamRequires != nil {
		return r.StreamRequires
	}
	for _, s := range slices.Backward(r.models()) {
		if s.RollbackOf > 0 { // its requirements are those of an earlier day
			continue
		}
		for _, result := range s.Requirements {
			parsed, _ := require.Parse(result.Requirement) // one that has been edited in the report is left out
			all = append(all, parsed...)
		}
		if all != nil {
			break
		}
	}
	return all
}

// keyMetrics returns the main metric of the latest model that has one, and the names in the requirements. A name such
// as difference.auc.low follows its metric.
func (r Report) keyMetrics() (names []string) {
	add := func(name string) {
		if name != "" && name != "rows" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, s := range slices.Backward(r.models()) {
		if add(r.MainMetric(s.Metrics)); names != nil {
			break
		}
	}
	for _, requirement := range r.requirements() {
		if metric, _, ok := require.CutDifference(requirement.Metric); ok {
			add(metric)
		}
		add(requirement.Metric)
	}
	return names
}

// Table returns a header, and a row for each version and for the rejected model, oldest first.
func (r Report) Table() (header []string, rows [][]string) { return r.tableOf(r.models()) }

func (r Report) tableOf(models []versions.Summary) (header []string, rows [][]string) {
	metrics := r.keyMetrics()
	header = slices.Concat([]string{"VERSION", "PUBLISHED (UTC)", "WINDOW", "ROWS"}, metrics,
		[]string{"SHA-256", "NOTES"})
	for _, s := range models {
		cells := []string{"-", "-", "-", "-"}
		if s.Version > 0 {
			cells[0] = fmt.Sprint(s.Version)
		}
		if !s.Published.IsZero() {
			cells[1] = s.Published.UTC().Format("2006-01-02 15:04")
		}
		if s.Window != nil {
			cells[2] = s.Window.String()
		}
		if s.Rows > 0 { // only a report has them
			cells[3] = fmt.Sprint(s.Rows)
		}
		for _, name := range metrics {
			cell := "-"
			if x := valueOf(s.Metrics, name); isFinite(x) {
				cell = fmt.Sprintf("%.4f", x)
			}
			cells = append(cells, cell)
		}
		rows = append(rows, append(cells, fmt.Sprintf("%.12s", s.ModelSHA256), strings.Join(notes(s), ", ")))
	}
	return header, rows
}

// notes says what is special about a model.
func notes(s versions.Summary) (all []string) {
	switch {
	case s.Version == 0:
		all = append(all, "rejected")
	case s.Current:
		all = append(all, "current")
	}
	if how := origin(s); how != "" {
		all = append(all, how)
	}
	if s.Set == string(plan.SetTrain) {
		all = append(all, "metrics of the training rows")
	}
	return append(all, s.Warnings...)
}

// origin says what sets a version apart from those that a job has published, or is empty.
func origin(s versions.Summary) string {
	switch {
	case s.ModelSHA256 == "":
		return "damaged"
	case s.RollbackOf > 0:
		return fmt.Sprint("rollback to ", s.RollbackOf)
	case s.PromotedFrom != "":
		return "promoted"
	case s.Adopted:
		return "trained without run.publish"
	}
	return ""
}
