package require

import (
	"math"
	"strings"
	"testing"

	"parley/internal/param"
)

func TestCheck(t *testing.T) {
	metrics := map[string]float64{"auc": 0.8, "logloss": 0.3, "r2": math.NaN(), "psi.my column": 0.01}
	for text, want := range map[string]string{
		"auc>=0.8":                      "",
		" auc <= 8e-1 , logloss < 0.4 ": "",
		"psi.my column<0.1":             "",
		"auc>-1":                        "",
		"auc>0.8":                       "auc>0.8 (auc is 0.8)",
		"auc<0.8":                       "auc<0.8 (auc is 0.8)",
		"auc>=0.7,logloss<=0.2":         "not met: logloss<=0.2 (logloss is 0.3)",
		"auk<=1":                        "auk is unknown, or undefined for this model and these rows); the metrics are auc, logloss, r2",
		"r2<=1":                         "r2 is unknown, or undefined",
	} {
		l, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if err = l.Check(metrics); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestLargestDriftNamesItsColumn(t *testing.T) {
	err := List{{"psi", "<", 1}}.Check(map[string]float64{"psi": 5, "psi.a": 0.1, "psi.b": 5})
	if err == nil || !strings.Contains(err.Error(), "psi<1 (psi.b is 5)") {
		t.Errorf("got %v", err)
	}
}

func TestParseRejects(t *testing.T) {
	for _, text := range []string{"", "auc", "auc=0.8", "auc=>0.8", ">=0.8", "auc>=", "auc>=high", "auc>=NaN", "auc<inf", "0.5<auc<0.9", "auc>=0,8", "auc>0.5 f1>0.5"} {
		if l, err := Parse(text); param.KindOf(err) != param.Invalid {
			t.Errorf("%q: got %v, %v", text, l, err)
		}
	}
}
