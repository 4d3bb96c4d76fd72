package versions

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/renameio/v2"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/process/panics"
)

func (p *place) history() *History { return panics.Must(p.open().History(p.t.Context())) }

func (p *place) want(summary string, servedDay int) {
	p.t.Helper()
	if got, day := p.summary(), p.served(); got != summary || day != servedDay {
		p.t.Errorf("the output has %s and serves day %d, want %s and day %d", got, day, summary, servedDay)
	}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("the error is %v, want one with %q", err, part)
	}
}

// TestSubmitAddsNothingTwice: neither a job that is delivered again nor another one with the same rows adds a version,
// unless that one is forced.
func TestSubmitAddsNothingTwice(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		ctx, o := t.Context(), p.open()
		first := p.trained(1, 0.9, p.history())
		panics.Must(o.Submit(ctx, first, gate, true))
		before := p.files()
		panics.Must(o.Submit(ctx, first, gate, true))
		stored := panics.Must(o.Submit(ctx, p.trained(1, 0.9, p.history()), gate, false))
		panics.Must(o.Settle(ctx))
		if stored.Publication.Version != 1 || !maps.Equal(p.files(), before) {
			t.Errorf("the output has changed: %s", differ(p.files(), before))
		}
		panics.Must(o.Submit(ctx, p.trained(1, 0.9, p.history()), gate, true))
		p.want("1:day1 2:day1", 1)
	})
}

func TestSubmitRefusesAnOutdatedModel(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		ctx, o := t.Context(), p.open()
		p.mustTrain(9, 10)
		wantError(t, p.train(8, 0.9), "ends before day=1..10")
		comparedWithDay10 := p.trained(11, 0.9, p.history())
		panics.Must(o.Republish(ctx, 1))
		_, err := o.Submit(ctx, comparedWithDay10, gate, false)
		wantError(t, err, "version 3 has become the current one")
		p.want("1:day9 2:day10 3:day9", 9)
	})
}

// TestRunsAreInOrder: a rejected model comes after the versions that existed when it was rejected, and before the others.
func TestRunsAreInOrder(t *testing.T) {
	p := newPlace(t, false)
	p.mustTrain(1)
	if err := p.train(2, 0.1); err != nil || p.history().PendingRejection() == nil {
		t.Fatal("day 2 is not shown as rejected:", err)
	}
	p.mustTrain(3)
	var days []int
	for _, r := range p.history().Runs() {
		days = append(days, dayOf(r.DataSHA256))
	}
	if len(days) != 3 || days[0] != 3 || days[1] != 2 || p.history().PendingRejection() != nil {
		t.Errorf("the runs are those of the days %v", days)
	}
	if s, after := p.history().EarlierRejection(); s == nil || s.Refusal == "" || after != 1 {
		t.Errorf("the earlier rejection is %+v, after version %d", s, after)
	}
}

// TestForeignModelIsKept: the model that a job without run.publish has written over the current one is not lost.
func TestForeignModelIsKept(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		p.mustTrain(1)
		modelOf(t, filepath.Join(p.dir, "out"), 2, regression)
		p.mustTrain(3)
		p.want("2:day2 3:day3", 3)
	})
}

func TestSettleRemovesLeftovers(t *testing.T) {
	p := newPlace(t, false)
	p.mustTrain(1)
	before := p.files()
	for _, name := range []string{tempDir + "/model/model.json", ".job.json.0123456789abcdef.tmp"} {
		name = filepath.Join(p.path(), name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	panics.Must(renameio.TempFile(p.path(), artifact.QuarantineFile)).Close() // as a killed copyLog leaves it
	panics.Must(p.open().Settle(t.Context()))
	if difference := differ(p.files(), before); difference != "" {
		t.Error(difference)
	}
}

func TestDamage(t *testing.T) {
	bothPlaces(t, func(t *testing.T, p *place) {
		damage := func(name string) {
			if err := os.WriteFile(filepath.Join(p.dir, "out", name), []byte("{"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		p.mustTrain(1, 2)
		damage("model/" + artifact.ModelFile)
		panics.Must(p.open().Settle(t.Context()))
		p.want("1:day1 2:day2", 2)

		damage("versions/2/" + artifact.ReportFile)
		p.want("1:day1 2:day2", 2)
		damage("versions/2/" + artifact.ParamsFile)
		if _, err := p.open().Republish(t.Context(), 2); param.KindOf(err) != param.Corrupt {
			t.Errorf("publishing a damaged version: %v", err)
		}
		damage("model/" + artifact.ModelFile)
		panics.Must(p.open().Republish(t.Context(), 1))
		p.want("1:day1 2:day2 3:day1", 1)
	})
}

func TestPromoteNeedsTheSameTask(t *testing.T) {
	p := newPlace(t, false)
	p.mustTrain(1)
	for text, refusal := range map[string]string{
		strings.Replace(regression, "linear", "logistic", 1):   `predicts one of two classes (0 and 1) from the label "y", but`,
		strings.Replace(regression, "label: y", "label: z", 1): `predicts a number from the label "z", but`,
		strings.Replace(regression, "linear", "poisson", 1):    "",
	} {
		dir := t.TempDir()
		e := panics.Must(OpenEntry(modelOf(t, dir, 2, text).Dir(), dir))
		if _, err := p.open().Promote(t.Context(), e, dir); refusal != "" || err != nil {
			wantError(t, err, refusal)
		}
	}
	p.want("1:day1 2:day2", 2)
}
