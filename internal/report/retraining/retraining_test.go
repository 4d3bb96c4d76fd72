package retraining

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/diagnostics/require"
	"parley/internal/plan"
)

// trained returns versions from 1 on, an hour apart, whose windows have these ends. "" stands for no window.
func trained(ends ...string) (all []versions.Summary) {
	for i, end := range ends {
		s := versions.Summary{Version: i + 1, ModelSHA256: "abc", Set: "holdout", Rows: 100,
			Published: time.Date(2026, 3, 1, i, 0, 0, 0, time.UTC), Metrics: artifact.MetricValues{"auc": 0.8}}
		if end != "" {
			s.Window = &plan.Window{Key: "dt", First: end, Last: end}
		}
		all = append(all, s)
	}
	return all
}

func reportOf(all []versions.Summary, rejected *versions.Summary) Report {
	return Report{Versions: all, Rejected: rejected, MainMetric: func(m artifact.MetricValues) string {
		if _, ok := m["auc"]; ok {
			return "auc"
		}
		return ""
	}}
}

func TestAxis(t *testing.T) {
	const window, published = "end of the window (dt)", "published (UTC)"
	undated := trained("", "", "")
	undated[0].Published = time.Time{}
	for name, c := range map[string]struct {
		models []versions.Summary
		label  string
		ratio  float64 // of the second step to the first
	}{
		"a missing day":      {trained("2026-02-27", "2026-02-28", "2026-03-02"), window, 2},
		"dates as numbers":   {trained("20260227", "20260228", "20260302"), window, 2},
		"the day first":      {trained("27-02-2026", "28-02-2026", "02-03-2026"), window, 2},
		"months as numbers":  {trained("202611", "202612", "202701"), window, 1},
		"late rows":          {trained("8", "10", "10"), window, 0},
		"text":               {trained("de", "fr", "us"), published, 1},
		"the year outermost": {trained("2026", "2026", "2026"), published, 1},
		"no window at first": {trained("", "2026-03-01", "2026-03-09"), published, 1},
		"no time either":     {undated, "version", 1},
	} {
		a := axisOf(c.models)
		first, second := a.places[1].At-a.places[0].At, a.places[2].At-a.places[1].At
		if a.label != c.label || first <= 0 || second/first != c.ratio {
			t.Errorf("%s: the axis is %+v", name, a)
		}
	}
}

func TestDifferences(t *testing.T) {
	got := Differences(artifact.MetricValues{
		"auc": 0.5, "difference.auc": -0.25, "difference.auc.low": -0.5, "difference.auc.high": 0,
		"logloss": 1, "difference.logloss": 0.5,
		"f1": math.NaN(), "difference.f1": 0, "ece": 0.1,
	})
	if len(got) != 2 || got[0].Previous != 0.5 || got[0].HasInterval() ||
		got[1] != (Difference{Metric: "auc", Own: 0.5, Previous: 0.75, Change: -0.25, Low: -0.5, High: 0}) {
		t.Errorf("%+v", got)
	}
}

func TestPage(t *testing.T) {
	all := trained("", "2026-03-02", "2026-03-03", "2026-03-04", "2026-03-02", "", "2026-03-07")
	all[0].Adopted = true
	all[0].Set = "train"
	all[2].Against = 2
	all[2].Metrics = artifact.MetricValues{"auc": 0.75, "difference.auc": 0.25, "difference.auc.low": 0.125,
		"difference.auc.high": 0.375}
	all[3].PromotedFrom = "<script>"
	all[4].RollbackOf = 2
	all[5] = versions.Summary{Version: 6}
	rejected := all[6]
	rejected.Version = 0
	rejected.Refusal = "<script>"
	rejected.Metrics = artifact.MetricValues{"auc": 0.4, "logloss": math.Inf(1)}
	rejected.Requirements = []require.Result{{Requirement: "auc>=0.7"}, {Requirement: "difference.auc.low>=-0.01"}}

	page := string(reportOf(all[:6], &rejected).Page("<script>"))
	for _, want := range []string{
		"end of the window (dt)",
		"<title>auc 0.75 of version 3, of dt=2026-03-03<",
		"<title>auc 0.5 of version 2, on the rows of version 3",
		"<title>+0.25 against version 2, from +0.125 to +0.375",
		`class="interval"`, "<title>auc&gt;=0.7<", "<title>difference.auc.low&gt;=-0.01<", "above 0 is better",
		"<title>auc 0.8 of version 4 (promoted)", "<title>auc 0.4 of the rejected model",
		"<title>version 5 (rollback to 2)", "<title>version 1 (trained without run.publish)",
		"<title>version 6 (damaged)",
		"The current version is damaged", "rejected: &lt;script&gt;",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, unwanted := range []string{"<script>", "NaN", "Inf", "0.8 of version 5", "0.8 of version 1", "%!"} {
		if strings.Contains(page, unwanted) {
			t.Errorf("the page has %q", unwanted)
		}
	}
	header, rows := reportOf(all[:6], &rejected).Table()
	if !slices.Equal(header[4:6], []string{"auc", "difference.auc.low"}) || len(rows) != 7 || rows[2][5] != "0.1250" {
		t.Errorf("the table is %q, %q", header, rows)
	}
}

func TestDirectionOfDifferences(t *testing.T) {
	for name, want := range map[string]string{"pr_auc": "above", "weighted_auc": "above", "logloss": "below"} {
		all := trained("")
		all[0].Metrics = artifact.MetricValues{name: 0.5, "difference." + name: 0.25}
		all[0].Requirements = []require.Result{{Requirement: name + ">0"}}
		if page := string(reportOf(all, nil).Page("m")); !strings.Contains(page, want+" 0 is better") {
			t.Errorf("%s is not better %s 0", name, want)
		}
	}
}

func TestEarlierRejection(t *testing.T) {
	days := trained("2026-03-01", "2026-03-02", "2026-03-03")
	days[1].Version, days[2].Version = 0, 2
	r := reportOf([]versions.Summary{days[0], days[2]}, nil)
	for _, c := range []struct {
		name, hash string
		after      int
		shown      bool
	}{
		{"between two versions", "bad", 1, true},
		{"promoted since", "abc", 1, false},
		{"before those that are kept", "bad", -5, false},
	} {
		days[1].ModelSHA256 = c.hash
		r.Earlier, r.EarlierAfter = &days[1], c.after
		page := string(r.Page("m"))
		if strings.Contains(page, "the rejected model, of dt=2026-03-02") != c.shown || strings.Contains(page, "last model was") {
			t.Errorf("%s: %s", c.name, page)
		}
	}
	if at := byNumber(days).places[1].At; at != 1.5 {
		t.Errorf("the rejected model is at version %g", at)
	}
}

func TestPagesOfFewModels(t *testing.T) {
	rejected := trained("")[0]
	rejected.Version = 0
	stream := reportOf(trained("", ""), nil)
	stream.StreamRequires = require.List{{Metric: "auc", Operator: ">", Bound: 0.6}}
	for want, r := range map[string]Report{
		"<title>auc&gt;0.6<":      stream,
		"auc 0.8 of version 1":    reportOf(trained("2026-03-01"), nil),
		"No version is published": reportOf(nil, &rejected),
		"No version has metrics":  reportOf([]versions.Summary{{Version: 1}}, nil),
	} {
		if page := string(r.Page("m")); !strings.Contains(page, want) || strings.Contains(page, "NaN") {
			t.Errorf("the page lacks %q, or has NaN", want)
		}
	}
}
