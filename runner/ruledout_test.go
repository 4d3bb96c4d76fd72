package runner

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// warningOf trains a request, and returns the message of its warning with a code, or "".
func (f *fixture) warningOf(r Request, code string) string {
	for _, w := range f.train(r).Report.Warnings {
		if w.Code == code {
			return w.Message
		}
	}
	return ""
}

func TestKeysThatRuleOutABetterModel(t *testing.T) {
	f, r := newFixture(t), rand.New(rand.NewPCG(1, 1))
	const code = "better_model_ruled_out"
	f.equal("where a linear model is as good", f.warningOf(ofData("", "optimizer.kind=ftrl"), code), "")
	f.write("rows.csv", lines("y,a,b", 400, func(int) string {
		a, b := r.NormFloat64(), r.NormFloat64()
		return fmt.Sprintf("%.3f,%.3f,%.3f", 3*math.Abs(a)+b+0.3*r.NormFloat64(), a, b)
	}))
	request := ofData("", "optimizer.kind=ftrl", "optimizer.rate=0.5", "run.seed=3").into("curved").resuming()
	got := f.warningOf(request, code)
	if !strings.HasPrefix(got, "setting optimizer.kind has ruled out curves and trees") {
		t.Errorf("the warning is %q", got)
	}
	f.equal("the warning of the repeated command", f.warningOf(request, code), got)
	f.equal("for a named model", f.warningOf(ofData("linear", "optimizer.kind=ftrl").forced(), code), "")
	f.equal("for a key of linear models", f.warningOf(ofData("", "model.inference=true").forced(), code), "")
}
