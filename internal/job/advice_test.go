package job

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func faultsWith(overrides ...string) (all Faults) {
	_, err := Parse("j.yaml", []byte("data: a.csv\nmodel: logistic\noutput: out\n"), overrides)
	errors.As(err, &all)
	return all
}

// TestFaultsBlameGivenKeys tries pairs of settings. The job file itself has no fault.
func TestFaultsBlameGivenKeys(t *testing.T) {
	modes := strings.Fields("model.gam=true model.inference=true run.until=now run.tolerance=0.01 model.kind=fm model.kind=lda model.kind=mlp model.l1=0.1")
	others := strings.Fields(`data.hash=8 model.init=old run.batch=8 run.stop.patience=2 run.consistency=ssp optimizer.rate=0.1
		optimizer.schedule=step optimizer.kind=gibbs optimizer.kind=ftrl data.exposure=e data.negative_rate=0.1 data.text.max_terms=9 model.ttl=5`)
	for _, a := range modes {
		for _, b := range slices.Concat(modes, others) {
			for _, f := range faultsWith(a, b) {
				cause, _, _ := strings.Cut(f.Text, ";")
				if !strings.Contains(a+b, f.Key) || strings.Contains(cause, "optimizer.kind") && !strings.Contains(b, "optimizer.kind") {
					t.Errorf("%s %s: %s", a, b, f)
				}
			}
		}
	}
}

func TestAdviceIsAccepted(t *testing.T) {
	for _, key := range []string{"model.inference=true", "data.hash=8", "run.until=now"} {
		before, after := faultsWith("model.gam=true", key), faultsWith("model.gam=false", key)
		if len(before) != 1 || !strings.Contains(before[0].Text, "set gam: false") || after != nil {
			t.Errorf("%s: %v, and then %v", key, before, after)
		}
	}
	for keys, ending := range map[string]string{
		"run.staleness=2":                   "or set the consistency",
		"run.staleness=2 run.until=now":     "remove it",
		"model.kind=fm run.tolerance=0.1":   "remove it",
		"model.gam=true optimizer.warmup=1": "remove it",
	} {
		if got := faultsWith(strings.Fields(keys)...).Error(); !strings.HasSuffix(got, ending) {
			t.Errorf("%s: %s", keys, got)
		}
	}
}
