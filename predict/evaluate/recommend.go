package evaluate

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"parley/internal/artifact"
	"parley/internal/diagnostics/drift"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
	"parley/predict/recommend"
)

// userFolds is the number of units of a recommenderTask. They are also the groups of its jackknife.
const userFolds = 64

// recommenderTask evaluates models that recommend. A user's events may be anywhere in the data, so every trainer reads
// all of them. The units divide the users, whose ranking is most of the work.
type recommenderTask struct {
	options Options
	rows    int64
	models  []*predict.Scorer
	events  []*offline.Events // as each model reads them
	// sharesFiles says that the other model was trained on some of the rows.
	sharesFiles bool
}

func newRecommenderTask(ctx context.Context, model *predict.Scorer, data []*offline.Dataset, o Options) (offline.Task, error) {
	if err := o.check(model); err != nil {
		return nil, err
	}
	t := &recommenderTask{options: o, rows: data[0].Rows, models: o.Models(model)}
	t.sharesFiles = o.Against != nil && sharesFiles(data[1], &model.Job.Data)
	for i, m := range t.models {
		data[i].MaxBadRows = o.MaxBadRows
		e, err := data[i].ReadEvents(ctx, m.Recommender)
		if err != nil {
			return nil, fmt.Errorf("%s%w", prefixOf[i], err)
		}
		t.events = append(t.events, e)
	}
	return t, nil
}

// Run returns the sums of each model for a fold of the users.
func (t *recommenderTask) Run(ctx context.Context, _ []byte, fold int) ([]byte, error) {
	const batchUsers = 256
	var sums [2]metric.Ranking
	for i, e := range t.events {
		var users []int
		for user := fold; user < len(e.Requests); user += userFolds {
			users = append(users, user)
		}
		model := t.models[i].Recommender.IncludingSeen(t.options.IncludeSeen)
		for some := range slices.Chunk(users, batchUsers) {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			sums[i].Merge(rankUsers(model, e, some))
		}
	}
	return json.Marshal(sums)
}

// rankUsers evaluates the recommendations for some of the users of a dataset.
func rankUsers(model *recommend.Model, e *offline.Events, users []int) *metric.Ranking {
	requests := buffer.Map(users, func(user int) recommend.Request { return e.Requests[user] })
	if e.Histories == nil {
		return model.Evaluate(requests)
	}
	return model.EvaluateFrom(buffer.Map(users, func(user int) []recommend.Event { return e.Histories[user] }), requests)
}

// Next is like Evaluator.Next.
func (t *recommenderTask) Next(_ context.Context, state []byte, results [][]byte) (pass plan.Pass, err error) {
	if state == nil {
		return plan.Pass{Units: userFolds, Doing: "evaluates the users", State: []byte("{}")}, nil
	}
	folds := make(foldSums, len(results))
	for i, text := range results {
		if err := json.Unmarshal(text, &folds[i]); err != nil {
			return pass, err
		}
	}
	r, err := t.result(folds)
	if err != nil {
		return pass, err
	}
	pass.State, err = json.Marshal(wholeResult{Result: r})
	pass.Done = true
	return pass, err
}

// foldSums has the sums of both models for each fold.
type foldSums [][2]metric.Ranking

// without returns a model's sums over all folds but one, or over all with -1.
func (f foldSums) without(model, fold int) *metric.Ranking {
	sum := new(metric.Ranking)
	for i := range f {
		if i != fold {
			sum.Merge(&f[i][model])
		}
	}
	return sum
}

func (t *recommenderTask) result(folds foldSums) (*Result, error) {
	all, stored, bad := folds.without(0, -1), t.models[0].Stored, t.events[0].Bad
	r := &Result{Kind: stored.Kind, ModelSHA256: stored.SHA256(), Rows: t.rows - t.events[0].Omitted - bad, BadRows: bad, Users: all.Users,
		Metrics: all.Metrics(), Segments: []Segment{}, Drift: []drift.Report{}, Warnings: []param.Warning{}}
	for i, e := range t.events {
		users := folds.without(i, -1).Users
		if users == 0 {
			return nil, param.Errorf(param.Invalid, "%sno user has an item that is new to them, and the items of the training data "+
				"are not recommended again: evaluate on events that the model was not trained on, or count repeats with --include-seen", prefixOf[i])
		}
		for _, line := range eventWarnings(e, int(users)) {
			r.Warnings = append(r.Warnings, param.Warningf("input", "%s%s", prefixOf[i], line))
		}
	}
	if other := t.options.Against; other != nil {
		r.Against = folds.compare(r.Metrics, other.Stored.SHA256())
	}
	if t.sharesFiles {
		r.Warnings = append(r.Warnings, artifact.WarnOfTrainingRows(otherModel))
	}
	r.Requirements = t.options.Require.Results(r.Measures())
	return r, nil
}

func eventWarnings(e *offline.Events, evaluated int) []string {
	lines, users := slices.Clone(e.Warnings), len(e.Requests)
	if evaluated < users {
		lines = append(lines, fmt.Sprintf("%d of %d users have no item that is new to them, and were left out", users-evaluated, users))
	}
	if e.UnknownUsers > 0 {
		first := slices.IndexFunc(e.Requests, func(r recommend.Request) bool { return r.User < 0 })
		lines = append(lines, fmt.Sprintf("%d of %d users are unknown, and get the most popular items; the first is %.40q, "+
			"and ids match only as written", e.UnknownUsers, users, e.Users.Key(first)))
	}
	if e.UnknownItems > 0 {
		lines = append(lines, fmt.Sprintf("%d items are unknown, and count as missed", e.UnknownItems))
	}
	return lines
}

// compare is like Evaluator.compare. Coverage is no mean over users, and gets no interval.
func (f foldSums) compare(own map[string]float64, otherSHA256 string) *Comparison {
	c := &Comparison{ModelSHA256: otherSHA256, Metrics: f.without(1, -1).Metrics(), Confidence: confidence}
	var replicates [2][]map[string]float64
	for fold := range f {
		for model := 0; model < len(replicates) && f[fold][0].Users > 0; model++ {
			replicates[model] = append(replicates[model], f.without(model, fold).Metrics())
		}
	}
	c.Differences = map[string]Difference{"coverage": {Difference: own["coverage"] - c.Metrics["coverage"]}}
	for _, name := range []string{"ndcg_at_10", "recall_at_10"} {
		c.Differences[name] = interval(name, own[name]-c.Metrics[name], replicates)
	}
	return c
}
