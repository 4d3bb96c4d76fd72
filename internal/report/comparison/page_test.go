package comparison

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/internal/artifact"
	"parley/internal/param"
)

type values = artifact.MetricValues

// scored returns a run on the data "d", with metrics of held-out rows.
func scored(t *testing.T, name, spec string, holdout values) *Run {
	t.Helper()
	r := newRun(t, spec)
	r.Name, r.Report.DataSHA256, r.Report.Metrics.Holdout = name, "d", holdout
	return r
}

func matches(pattern, page string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(page, -1) {
		found = append(found, strings.Join(m[1:], " "))
	}
	return found
}

// leaders returns each best value with its metric and its run.
func leaders(runs ...*Run) []string {
	return matches(`<dt>Best \w+ (.*?)</dt><dd>(.*?)</dd><dd class="owner">(.*?)</dd>`, string(Page{}.HTML(runs)))
}

func TestBestRuns(t *testing.T) {
	a := scored(t, "a", `{}`, values{"auc": 0.7, "logloss": 0.4, "accuracy": 0.9, "coverage": 0.1})
	b := scored(t, "b", `{}`, values{"auc": 0.8, "logloss": 0.5, "accuracy": 0.9, "coverage": 0.2})
	c := scored(t, "c", `{}`, values{"hinge_loss": 0.1, "accuracy": 0.8})
	if diff := cmp.Diff([]string{"accuracy 0.90000 a and 1 more", "logloss 0.40000 a", "auc 0.80000 b"}, leaders(c, a, b)); diff != "" {
		t.Error(diff)
	}
	if got := matches(`<mark title="best">(.*?)</mark>`, string(Page{}.HTML([]*Run{a, b}))); fmt.Sprint(got) != "[0.40000 0.80000]" {
		t.Errorf("marked %v", got)
	}
}

func TestBestRecommender(t *testing.T) {
	a := scored(t, "a", `{}`, values{"ndcg_at_10": 0.2, "popularity_ndcg_at_10": 0.1, "popularity_coverage": 0.1})
	b := scored(t, "b", `{}`, values{"ndcg_at_10": 0.3, "popularity_ndcg_at_10": 0.1, "popularity_coverage": 0.1})
	if diff := cmp.Diff([]string{"ndcg_at_10 0.30000 b"}, leaders(a, b)); diff != "" {
		t.Error(diff)
	}
	if first := groupsOf([]*Run{a, b})[0].runs[0]; first != b {
		t.Errorf("the first run is %s", first.Name)
	}
}

func TestNoBestLossAcrossDifferentCode(t *testing.T) {
	run := func(torch, hash string, loss float64) *Run {
		spec := fmt.Sprintf(`{"model": {"kind": "custom", "torch": %q, "code_sha256": %q}}`, torch, hash)
		return scored(t, fmt.Sprint(loss), spec, values{"loss": loss})
	}
	first := run("/a/net.py:Net", "1", 2)
	if got := leaders(first, run("/b/net.py:Net", "1", -1)); len(got) != 1 || !strings.HasSuffix(got[0], " -1") {
		t.Errorf("with the same code, the best are %q", got)
	}
	for _, other := range []*Run{run("/a/net.py:Net", "2", 1), run("/a/net.py:Other", "1", 1)} {
		if got := leaders(first, other); got != nil {
			t.Errorf("with other code, the best are %q", got)
		}
	}
	if first.Effective().Setting("model.code_sha256") != "1" {
		t.Error("the hash of the code is not among the settings that are logged")
	}
}

func TestNoBestAcrossDifferentData(t *testing.T) {
	other := func(spec string, change func(*artifact.Report)) *Run {
		r := scored(t, "b", spec, values{"auc": 0.8})
		if change != nil {
			change(r.Report)
		}
		return r
	}
	a := scored(t, "a", `{}`, values{"auc": 0.7})
	for i, b := range []*Run{
		other(`{}`, func(r *artifact.Report) { r.DataSHA256 = "e" }),
		other(`{}`, func(r *artifact.Report) { r.TestSHA256 = "e" }),
		other(`{}`, func(r *artifact.Report) { r.QuarantinedRows = 5 }),
		other(`{"data": {"test": {"path": "of an earlier release"}}}`, nil),
		other(`{"data": {"fold": 1}}`, nil),
		other(`{"data": {"split": {"time": "day"}}}`, nil),
		other(`{"data": {"label": {"above": 3}}}`, nil),
		other(`{"data": {"weight": {"column": "w"}}}`, nil),
		other(`{"model": {"quantile": 0.9}}`, nil),
	} {
		if page := string(Page{}.HTML([]*Run{a, b})); strings.Contains(page, "<mark") || strings.Contains(page, "Best") || !strings.Contains(page, "0.80000") {
			t.Errorf("case %d: %s", i, page)
		}
	}
	same := func(r *artifact.Report) { r.TestSHA256 = "e" }
	if leaders(other(`{"data": {"test": {"path": "a"}}}`, same), other(`{"data": {"test": {"path": "copy of a"}}}`, same)) == nil {
		t.Error("the path of the test data matters")
	}
}

func TestNoBestOfIncomparableMetrics(t *testing.T) {
	a := scored(t, "a", `{"model": {"kind": "tweedie", "power": 1.2}}`, values{"tweedie_deviance": 2, "d2": 0.1, "mae": 1})
	b := scored(t, "b", `{"model": {"kind": "tweedie", "power": 1.8}}`, values{"tweedie_deviance": 1, "d2": 0.2, "mae": 2})
	if got, page := leaders(b, a), string(Page{}.HTML([]*Run{b, a})); fmt.Sprint(got) != "[mae 1.00000 a]" || !strings.Contains(page, "Not comparable: tweedie_deviance, d2.") {
		t.Errorf("%v in %s", got, page)
	}
	a, b = scored(t, "a", `{}`, values{"perplexity": 900}), scored(t, "b", `{"data": {"text": {"max_terms": 100}}}`, values{"perplexity": 50})
	if got := leaders(a, b); got != nil {
		t.Errorf("%v across vocabularies", got)
	}
}

func TestManyRuns(t *testing.T) {
	var runs []*Run
	for i := range 200 {
		r := scored(t, fmt.Sprint("r", i), fmt.Sprintf(`{"run": {"seed": %d}}`, i), values{"auc": float64(i*7%200) / 200})
		r.Report.DataSHA256 = fmt.Sprint(max(i%2, i-189)) // two large groups, and nine runs alone
		r.History.Curves = map[CurveID][]Point{{"", "loss"}: make([]Point, 5000)}
		runs = append(runs, r)
	}
	page := string(Page{Link: func(name string) string { return "/jobs/" + name }}.HTML(runs))
	if got := matches(`#data-\d">.*?<td><a href="/jobs/(\w+)">.*?<td>(.*?)</td>`, page); fmt.Sprint(got) != "[r114 holdout auc 0.99000 r57 holdout auc 0.99500]" {
		t.Errorf("the overview has %v", got)
	}
	if rows := matches(`name="job" value="(\w+)"`, page); len(rows) != 200 || fmt.Sprint(rows[:3]) != "[r114 r28 r142]" {
		t.Errorf("rows %v", rows)
	}
	if curves := strings.Count(page, `<g class="s`); curves != 2*sideBySide || len(page) > 100_000 {
		t.Errorf("%d curves in %d bytes", curves, len(page))
	}
}

func TestLossIsDrawnFromFinalFit(t *testing.T) {
	r := scored(t, "a", `{}`, nil)
	r.History.Curves = map[CurveID][]Point{{"", "loss"}: {{Step: 1}, {Step: 41, Value: 2}, {Step: 42, Value: 1}}, {"", "search_loss"}: {{Step: 2}, {Step: 40}}}
	if diff := cmp.Diff([]Point{{Step: 1, Value: 2}, {Step: 2, Value: 1}}, r.drawnPoints(CurveID{"", "loss"})); diff != "" {
		t.Error(diff)
	}
	r.History.Curves = map[CurveID][]Point{{"", "loss"}: {{Step: 1}}}
	if drawn := curves([]*Run{r}, ""); drawn != "" {
		t.Errorf("a single point has a chart: %s", drawn)
	}
}

func TestPageKeepsTextAsText(t *testing.T) {
	const evil = `<script>'"שלום`
	spec := fmt.Sprintf(`{"data": {"label": {"column": %[1]q}, "train": {"path": %[1]q}, "read": {%[1]q: %[1]q}}, "model": {"kind": %[1]q}}`, evil)
	for _, n := range []int{2, 9} {
		for _, alone := range []bool{false, true} {
			runs := []*Run{scored(t, "plain", `{}`, values{"auc": 0.5})}
			for i := range n {
				r := scored(t, evil, spec, values{"auc": float64(i)})
				r.Report.Warnings, r.History.Curves = []param.Warning{{Code: evil}}, map[CurveID][]Point{{"", "loss"}: {{Step: 1}, {Step: 2}}}
				if runs = append(runs, r); alone {
					r.Report.DataSHA256 = fmt.Sprint(i)
				}
			}
			page := string(Page{Link: func(name string) string { return "/" + name }}.HTML(runs))
			if rest := strings.ReplaceAll(page, "&lt;script&gt;&#39;&#34;שלום", ""); rest == page || strings.Contains(rest, "script") {
				t.Errorf("%d runs: %s", n, rest)
			}
		}
	}
}

func TestEffectiveSettings(t *testing.T) {
	r := newRun(t, `{"model": {"kind": "logistic"}, "optimizer": {"kind": "adagrad", "rate": 0.7}, "run": {"batch": 8, "epochs": 5}, "open": {"l2": true},
		"data": {"train": {"path": "https://h/x?token=hunter2", "where": "a \u003e 1"}}}`, `{"key": "optimizer.kind", "value": "newton"}`)
	want := []string{"data.train.path: https://h/x?***", "data.train.where: a > 1", "model.kind: logistic", "optimizer.kind: newton"}
	if diff := cmp.Diff(want, r.Effective().settingsWith("")); diff != "" {
		t.Error(diff)
	}
}

func TestHistoryOfResumedJob(t *testing.T) {
	var h History
	second := int64(0)
	add := func(kind artifact.EventKind, code artifact.EventCode, set string, epoch int, x float64) {
		second++
		h.Add(artifact.Event{Time: time.Unix(second, 0), Kind: kind, Code: code, Message: "by hand",
			Set: set, Epoch: &epoch, Metrics: values{"x": x, "rows": 1}})
	}
	add(artifact.EventProfile, "", "", 0, 0)
	add(artifact.EventEpoch, "", "", 1, 9)
	add(artifact.EventEvaluation, artifact.CodeEpoch, "test", 1, 8)
	add(artifact.EventEpoch, "", "", 2, 7)
	if add(artifact.EventEnd, artifact.CodeStopped, "", 0, 0); h.Outcome != Stopped || h.Cause != "by hand" {
		t.Errorf("%+v", h)
	}
	add(artifact.EventProfile, "", "", 0, 0)
	add(artifact.EventResume, "", "", 0, 0)
	add(artifact.EventEpoch, "", "", 1, 6)
	add(artifact.EventEvaluation, artifact.CodeFinal, "test", 1, 5)
	add(artifact.EventEnd, artifact.CodeDone, "", 0, 0)
	add(artifact.EventOutput, "", "", 0, 0)
	want := History{Start: time.Unix(6, 0), Began: time.Unix(7, 0), End: time.Unix(10, 0), Outcome: Done,
		Curves: map[CurveID][]Point{{"", "x"}: {{1, 6, time.Unix(8, 0)}}, {"test", "x"}: {{1, 8, time.Unix(3, 0)}}}}
	if diff := cmp.Diff(want, h); diff != "" {
		t.Error(diff)
	}
}
