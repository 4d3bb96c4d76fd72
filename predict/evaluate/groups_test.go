package evaluate_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"parley/internal/diagnostics/require"
	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/predict"
	"parley/predict/evaluate"
	"parley/predict/offline"
)

// Each group has one relevant row and one other, which are far apart in the file. So its NDCG has three values.
func TestRankingByGroups(t *testing.T) {
	t.Parallel()
	const groups = 100
	all := generate(1, 2*groups, twoClasses).with(func(i int, e *example) {
		e.city, e.y, e.w = fmt.Sprint("q", i%groups), float64(i/groups), 1
		e.x, e.z = e.x+2*int(e.y), e.z+int(e.y)
	})
	path := all.csv(t)
	const trees = "kind: gbdt, loss: lambdarank, trees: 3"
	m, _ := train(t, path, plain+", group: city, weight: w", trees)
	other, _ := train(t, path, worse+", group: city", trees)
	ndcg := func(m *predict.Scorer) examples {
		scored, second := all.scored(t, m, path), 1/math.Log2(3)
		return scored[:groups].with(func(i int, e *example) {
			e.y = []float64{1, (1 + second) / 2, second}[1+cmp.Compare(e.score, scored[groups+i].score)]
		})
	}
	own, others := ndcg(m), ndcg(other)
	var keys []uint64
	in := offline.Input{Path: job.Location(path), Labeled: true, Evaluation: true}
	must(t, reader.Rows(t.Context(), m.Stored, in, func(b *batch.CSR) error {
		keys = append(keys, b.Groups...)
		return nil
	}))
	// A bad row, a row without weight, and a group without a relevant row change nothing.
	extended := write(t, "rows.csv", all.text()+"one,1,q1,1,1\n0,0,q2,0,3\n1,1,new,1,0\n")
	r := run(t, m, extended, options{Against: other, MaxBadRows: 1})
	same(t, "groups", r.Groups, groups)
	same(t, "ndcg", []float64{r.Metrics["ndcg_at_10"], r.Against.Metrics["ndcg_at_10"]},
		[]float64{own.meanLabel(), others.meanLabel()})
	same(t, "the difference", r.Against.Differences["ndcg_at_10"],
		jackknife(own, others, func(i int) int { return int(keys[i] >> 58) }, examples.meanLabel))
	divided, err := newEvaluator(t, m, path, options{}).GroupsInParts(t.Context(), 3)
	must(t, err)
	same(t, "in three parts", []any{divided.Groups, divided.Metrics}, []any{r.Groups, r.Metrics})
	same(t, "groups without labels", run(t, m, path, options{Unlabeled: true}).Groups, 0)
	wantRefusal(t, m, all[:groups].csv(t), options{}, "NDCG is undefined")
	wantRefusal(t, m, path, options{By: []string{"z"}}, "need whole groups")
	wantRefusal(t, m, path, options{Importance: true}, "need whole groups")
}

// The naive version evaluates each user alone.
func TestRecommender(t *testing.T) {
	t.Parallel()
	const users, header = 70, "user,item\n"
	event := func(user, k int) string { return fmt.Sprintf("u%d,i%d\n", user, (user+k*k)%31) }
	past, future := header, header
	for user := range users {
		past += event(user, 0) + event(user, 1) + event(user, 2) + event(user, 3)
		future += event(user, 4+user%3)
	}
	training, path := write(t, "past.csv", past), write(t, "future.csv", future)
	m, _ := train(t, training, "user: user, item: item", "kind: als, rank: 8, l2: 1, alpha: 2")
	other, _ := train(t, training, "user: user, item: item", "kind: als, rank: 2, l2: 1, alpha: 2")
	alone := func(m *predict.Scorer, name string) (all examples) {
		d, err := reader.Open(t.Context(), m.Stored, offline.Input{Path: job.Location(path)}.OfEvents(m.Recommender))
		must(t, err)
		defer d.Close()
		events, err := d.ReadEvents(t.Context(), m.Recommender)
		must(t, err)
		for one := range slices.Chunk(events.Requests, 1) {
			all = append(all, example{w: 1, y: m.Recommender.Evaluate(one).Metrics()[name]})
		}
		return all
	}
	required, err := require.Parse("rows>70")
	must(t, err)
	r := run(t, m, path, options{Against: other, Require: required})
	few := run(t, m, write(t, "few.csv", future[:strings.Index(future, "u30,")]), options{Against: other})
	same(t, "the result", []any{int(r.Users), int(r.Rows), r.Against.ModelSHA256, r.Requirements[0].Passed},
		[]any{users, users, other.Stored.SHA256(), false})
	wantWarnings(t, r)
	for _, name := range []string{"ndcg_at_10", "recall_at_10"} {
		own, others, fold := alone(m, name), alone(other, name), func(i int) int { return i % 64 }
		same(t, name, r.Metrics[name], own.meanLabel())
		same(t, name, r.Against.Differences[name], jackknife(own, others, fold, examples.meanLabel))
		same(t, "with empty folds", few.Against.Differences[name],
			jackknife(own[:30], others[:30], fold, examples.meanLabel))
	}
	same(t, "coverage", few.Against.Differences["coverage"],
		evaluate.Difference{Difference: few.Metrics["coverage"] - few.Against.Metrics["coverage"]})

	odd := write(t, "odd.csv", header+event(0, 0)+"stranger,i1\nu1,novelty\nu2,i1,extra\n")
	r = run(t, m, odd, options{MaxBadRows: 1})
	same(t, "rows, bad rows and users", []int64{r.Rows, r.BadRows, r.Users}, []int64{3, 1, 2})
	for _, text := range []string{"1 of 3 users have no item", "1 of 3 users are unknown", `"stranger"`, "1 items"} {
		same(t, text, strings.Contains(fmt.Sprint(r.Warnings), text), true)
	}
	wantRefusal(t, m, training, options{}, "no user has an item that is new")
	same(t, "users with repeats", run(t, m, training, options{IncludeSeen: true}).Users, users)
	for _, o := range []options{{By: []string{"user"}}, {Importance: true}, {Unlabeled: true}, {Threshold: new(0.5)}} {
		wantRefusal(t, m, path, o, "do not apply to an als model")
	}
}
