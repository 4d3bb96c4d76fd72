// Package require parses and checks requirements on metrics, such as "auc>=0.8, logloss<0.4". They gate a
// model in parley evaluate and parley serve, and under run.publish.
//
// The main type is [List]. Its values are immutable, so goroutines may share them.
package require

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// Requirement compares one metric with a bound.
type Requirement struct {
	Metric   string
	Operator string // >=, <=, > or <
	Bound    float64
}

// String returns the requirement as text, for messages.
func (r Requirement) String() string {
	return r.Metric + r.Operator + strconv.FormatFloat(r.Bound, 'g', -1, 64)
}

// List is a set of requirements that must all hold. An empty one always passes.
type List []Requirement

// Parse reads texts that each have one or more requirements, separated by commas. The error is param.Invalid.
func Parse(texts ...string) (List, error) {
	var all List
	for _, text := range texts {
		for part := range strings.SplitSeq(text, ",") {
			r, err := parseOne(strings.TrimSpace(part))
			if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
	}
	return all, nil
}

func parseOne(text string) (r Requirement, err error) {
	at := strings.LastIndexAny(text, "<>")
	if at > 0 {
		bound, orEqual := strings.CutPrefix(text[at+1:], "=")
		r.Metric, r.Operator = strings.TrimSpace(text[:at]), text[at:at+1]
		if orEqual {
			r.Operator += "="
		}
		r.Bound, err = strconv.ParseFloat(strings.TrimSpace(bound), 64)
	}
	if at < 0 && text != "" && !strings.Contains(text, "=") {
		return r, param.Errorf(param.Invalid, "invalid requirement %q: write it like '%s>=0.8', with the quotes: without them a shell takes > and < for redirections", text, text)
	}
	if at <= 0 || err != nil || !finite(r.Bound) || strings.ContainsAny(r.Metric, "<>=") {
		return r, param.Errorf(param.Invalid, "invalid requirement %q: write a metric, one of >=, <=, > and <, and a number, such as 'auc>=0.8'; separate several with commas", text)
	}
	return r, nil
}

func finite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

func (r Requirement) holds(x float64) bool {
	switch r.Operator {
	case ">=":
		return x >= r.Bound
	case "<=":
		return x <= r.Bound
	case ">":
		return x > r.Bound
	}
	return x < r.Bound
}

// Result is the outcome of one requirement.
type Result struct {
	Requirement string   `json:"requirement"`
	Metric      string   `json:"metric"`
	Value       *float64 `json:"value"` // nil if the metric is unknown or undefined
	Passed      bool     `json:"passed"`
}

// String returns the requirement with the value that was measured.
func (r Result) String() string {
	if r.Value == nil {
		return r.Requirement + " (undefined)"
	}
	return r.Requirement + " (" + r.formatValue() + ")"
}

// formatValue returns the value with four significant digits, or with as many as it takes to show why it has passed or
// failed. Whole numbers, such as counts of rows, are exact.
func (r Result) formatValue() string {
	x := *r.Value
	if x == math.Trunc(x) && math.Abs(x) < 1e15 {
		return strconv.FormatFloat(x, 'f', 0, 64)
	}
	requirement, _ := parseOne(r.Requirement) // Results has written it
	for digits := 4; digits < 17; digits++ {
		rounded, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'g', digits, 64), 64)
		if requirement.holds(rounded) == r.Passed {
			return strconv.FormatFloat(rounded, 'g', -1, 64)
		}
	}
	return strconv.FormatFloat(x, 'g', -1, 64)
}

// Results returns the outcome of each requirement. One on a metric that is absent or not finite fails.
func (l List) Results(metrics map[string]float64) []Result {
	var all []Result
	for _, r := range l {
		result := Result{Requirement: r.String(), Metric: r.Metric}
		if x, ok := metrics[r.Metric]; ok && finite(x) {
			result.Value, result.Passed = &x, r.holds(x)
		}
		all = append(all, result)
	}
	return all
}

// ErrUnmet says that a model fails a requirement.
var ErrUnmet = errors.New("requirement not met")

// Check returns nil if all requirements hold, and otherwise an ErrUnmet that describes each one that fails.
func (l List) Check(metrics map[string]float64) error {
	var failed []string
	hint := ""
	for _, r := range l.Results(metrics) {
		switch {
		case r.Value == nil:
			failed = append(failed, fmt.Sprintf("%s (%s is unknown, or undefined for this model and these rows)", r.Requirement, r.Metric))
			hint = available(metrics)
		case !r.Passed:
			failed = append(failed, fmt.Sprintf("%s (%s is %s)", r.Requirement, sourceOf(r.Metric, metrics), r.formatValue()))
		}
	}
	if failed == nil {
		return nil
	}
	return fmt.Errorf("%w: %s%s", ErrUnmet, strings.Join(failed, ", "), hint)
}

// sourceOf returns the name of a metric for a message. For psi, the largest drift, that is the name with the column.
func sourceOf(name string, metrics map[string]float64) string {
	if name != "psi" {
		return name
	}
	for _, other := range slices.Sorted(maps.Keys(metrics)) {
		if strings.HasPrefix(other, "psi.") && metrics[other] == metrics[name] {
			return other
		}
	}
	return name
}

// available lists the metrics for a message, without the qualified ones, of which there may be thousands.
func available(metrics map[string]float64) string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(metrics)), func(name string) bool { return strings.Contains(name, ".") })
	if len(names) == 0 {
		return ""
	}
	return "; the metrics are " + strings.Join(names, ", ")
}

// NotCompared are the metrics for which no difference between two models is reported. mean_label is the same for both.
// ece is biased by an amount that depends on the model and the number of rows, so a confidence interval around it would
// not have its nominal coverage.
var NotCompared = []string{"mean_label", "ece", "weighted_ece"}

// These are measured only for run.publish.
const (
	// Signal is by how many standard errors the labels of the newest rows depend on an input or on the prediction.
	Signal = "signal"
	// LostFit is the share of the current version's fit to its training rows that a model with other features lacks.
	LostFit = "lost_fit"
)

// CutDifference splits a name such as difference.logloss.low into the metric and the bound of its confidence interval,
// which is "low", "high" or "". ok is false for names that do not compare two models.
func CutDifference(name string) (metric, bound string, ok bool) {
	metric, ok = strings.CutPrefix(name, "difference.")
	for _, bound := range []string{"low", "high"} {
		if before, found := strings.CutSuffix(metric, "."+bound); found && ok {
			return before, bound, true
		}
	}
	return metric, "", ok
}

// CutDrift returns the column of a name such as psi.age, or "" for psi, the largest drift of all columns. ok is false
// for names that are not about drift.
func CutDrift(name string) (column string, ok bool) {
	if name == "psi" {
		return "", true
	}
	return strings.CutPrefix(name, "psi.")
}

// Compares reports whether the requirement needs a second model.
func (r Requirement) Compares() bool {
	_, _, ok := CutDifference(r.Metric)
	return ok || r.Metric == LostFit
}

// Compares reports whether any of the requirements needs a second model.
func (l List) Compares() bool { return slices.ContainsFunc(l, Requirement.Compares) }
