package comparison

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
)

// group is runs that were trained and measured on the same rows, and predict the same thing. Only within a group can
// one run be better than another.
type group struct {
	runs  []*Run   // the best first
	facts []string // what the runs have in common, as in basis
	set   string   // of rows, whose metrics count
	by    string   // the metric that orders the runs; "" if none can
}

// groupsOf divides runs into groups, in the order of their first runs.
func groupsOf(runs []*Run) (groups []*group) {
	byKey := map[string]*group{}
	for _, r := range runs {
		facts := r.basis()
		key := fmt.Sprintf("%q %s %s", facts, r.Report.DataSHA256, r.Report.TestSHA256)
		if byKey[key] == nil {
			byKey[key] = &group{facts: facts, set: r.mainSet()}
			groups = append(groups, byKey[key])
		}
		byKey[key].runs = append(byKey[key].runs, r)
	}
	for _, g := range groups {
		g.rank()
	}
	return groups
}

// basisKeys are the settings, and their prefixes, that select the evaluated rows, weigh them or define their labels.
var basisKeys = []string{"data.label.", "data.text.label", "data.train.labels", "data.train.columns", "data.test.labels", "data.test.columns", "data.train.where", "data.test.where",
	"data.holdout", "data.fold", "data.split.", "data.weight.", "data.exposure.", "data.negative_rate", "model.quantile"}

// basis describes what a run's metrics are measured on.
func (r *Run) basis() []string {
	facts := []string{"data " + shortHash(r.Report.DataSHA256)}
	if hash := r.Report.TestSHA256; hash != "" {
		facts = append(facts, "test data "+shortHash(hash))
	} else { // earlier releases have not recorded it
		facts = append(facts, r.settingsWith("data.test.")...)
	}
	facts = append(facts, r.settingsWith(basisKeys...)...)
	if n := r.Report.QuarantinedRows; n > 0 {
		facts = append(facts, fmt.Sprintf("%d rows quarantined", n))
	}
	return facts
}

// settingsWith returns the settings that have one of some prefixes, each as "key: value".
func (r *Run) settingsWith(prefixes ...string) (list []string) {
	for _, key := range slices.Sorted(maps.Keys(r.Settings)) {
		if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) }) {
			list = append(list, key+": "+r.Setting(key))
		}
	}
	return list
}

// mainSet returns the name of the most informative set of rows that the run has metrics for: test, else holdout, else
// train.
func (r *Run) mainSet() string {
	for _, set := range []string{"test", "holdout"} {
		if len(r.metrics(set)) > 0 {
			return set
		}
	}
	return "train"
}

// score returns a metric, or NaN if the run lacks it.
func (r *Run) score(set, name string) float64 {
	if x, ok := r.metrics(set)[name]; ok {
		return x
	}
	return math.NaN()
}

// metricNames returns the metrics that some of the runs have on a set of rows.
func metricNames(runs []*Run, set string) []string {
	return slices.DeleteFunc(slices.Clone(artifact.MetricOrder), func(name string) bool {
		return !slices.ContainsFunc(runs, func(r *Run) bool { return has(r.metrics(set), name) })
	})
}

// dependency is a property of a run, other than its rows, that changes the meaning of some metrics. Runs that differ in
// it cannot be compared by these metrics.
type dependency struct {
	metrics   string // their names; "" for all
	onlyTrain bool
	what      string
	of        func(r *Run, set string) any
}

var dependencies = []dependency{
	{"tweedie_deviance d2", false, "the distribution (model.kind and model.power)", func(r *Run, _ string) any { return r.settingsWith("model.kind", "model.power") }},
	{"loss", false, "model.loss", func(r *Run, _ string) any { return r.settingsWith("model.loss") }},
	{"loss", false, "the code that defines the loss", func(r *Run, _ string) any { return r.program() }},
	{"pinball_loss", false, "model.quantile", func(r *Run, _ string) any { return r.Setting("model.quantile") }},
	{"precision recall f1", false, "whether they are of the positive class or averaged over all classes", func(r *Run, set string) any { return has(r.metrics(set), "auc") }},
	{"perplexity explained", false, "the vocabulary and the term weights", func(r *Run, _ string) any {
		return []any{r.Report.Columns, r.settingsWith("data.text.", "data.hash.", "data.features", "data.scale")}
	}},
	{"logloss hinge_loss", true, "model.class_weight", func(r *Run, _ string) any { return r.Setting("model.class_weight") }},
	{"", true, "the sample of rows that they were computed on", func(r *Run, set string) any { return r.metrics(set)["rows"] }},
}

// program identifies the code of a user's own model, wherever its files were.
func (r *Run) program() []string {
	return []string{r.Setting("model.code_sha256"), filepath.Base(r.Setting("model.torch")), r.Setting("model.command")}
}

// conflict returns what makes a metric mean different things in the group's runs, or "" if they can be compared by it.
func (g *group) conflict(name string) string {
	for _, d := range dependencies {
		if d.metrics != "" && !slices.Contains(strings.Fields(d.metrics), name) || d.onlyTrain && g.set != "train" {
			continue
		}
		values := map[string]bool{}
		for _, r := range g.runs {
			if has(r.metrics(g.set), name) {
				values[fmt.Sprint(d.of(r, g.set))] = true
			}
		}
		if len(values) > 1 {
			return d.what
		}
	}
	return ""
}

// better orders the values of a metric, the best first and NaN last.
func better(name string, a, b float64) int {
	if job.HigherIsBetter(name) {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(-b, -a)
}

// hasBest reports whether a run is better for an extreme value of a metric. Coverage is best at the quantile, the
// baseline of popular items is no merit of a run, and means are neither good nor bad.
func hasBest(name string) bool {
	return name != "coverage" && !strings.HasPrefix(name, "popularity_") && !strings.HasPrefix(name, "mean_")
}

// winners returns the runs with the best value of a metric. There are none unless at least two runs can be compared
// by it.
func (g *group) winners(name string) []*Run {
	runs := slices.DeleteFunc(slices.Clone(g.runs), func(r *Run) bool { return math.IsNaN(r.score(g.set, name)) })
	if len(runs) < 2 || !hasBest(name) || g.conflict(name) != "" {
		return nil
	}
	best := slices.MinFunc(runs, func(a, b *Run) int { return better(name, a.score(g.set, name), b.score(g.set, name)) }).score(g.set, name)
	return slices.DeleteFunc(runs, func(r *Run) bool { return r.score(g.set, name) != best })
}

// rankedBy are the metrics that may order runs, the preferred one first.
var rankedBy = strings.Fields("loss auc accuracy poisson_deviance gamma_deviance tweedie_deviance pinball_loss " +
	"rmse mae perplexity explained ndcg_at_10")

// rank orders the runs by the metric that most of them can be compared by.
func (g *group) rank() {
	most := 0
	for _, name := range rankedBy {
		n := 0
		for _, r := range g.runs {
			if has(r.metrics(g.set), name) {
				n++
			}
		}
		if n > most && g.winners(name) != nil {
			g.by, most = name, n
		}
	}
	slices.SortStableFunc(g.runs, func(a, b *Run) int { return better(g.by, a.score(g.set, g.by), b.score(g.set, g.by)) })
}
