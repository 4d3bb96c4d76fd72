package survey

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"parley/internal/job"
	"parley/internal/process/panics"
)

func TestLargeIDs(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s := takeExcerpt(t, "buyer,cookie,key,x,y", func(i int) string {
		buyer := r.IntN(200_000) // it shifts the mean label by 0.15, and so explains 9% of the variance
		return fmt.Sprintf("b%d,c%d,k%d,%d,%t", buyer, r.IntN(200_000), i, i%3, r.IntN(100) < 35+buyer%2*30)
	})
	check := func(model TableModel, wanted ...string) *Draft {
		t.Helper()
		d := panics.Must(s.DraftFor(new(job.Job), "", model))
		if _, _, err := job.LoadDraft(d.Text, nil, nil); err != nil {
			t.Error(err)
		}
		for _, want := range wanted {
			if !strings.Contains(string(d.Text), want) {
				t.Errorf("the draft lacks %q:\n%s", want, d.Text)
			}
		}
		return d
	}
	d := check(AnyModel, "{category: buyer, min_count: 2}", "cookie is excluded: it is an id whose", "key is excluded")
	if gain := d.draft.idGain(); gain < 0.002 || gain > 0.006 { // a quarter of the buyers, and 19% of each effect
		t.Errorf("the gain of the ids is %v", gain)
	}
	s.column("buyer").Distinct = 30_000_000
	check(AnyModel, "hash: {bits: 24}", "{category: buyer}", "model: {kind: logistic}")
	check(TreeModel, "buyer is excluded: it has too many")
}

func TestThousandsOfClasses(t *testing.T) {
	s := takeExcerpt(t, "shop,y", func(i int) string { return fmt.Sprintf("s%d,class%d", i%9973, i%3001) })
	text := panics.Must(s.DraftFor(new(job.Job), "", AnyModel)).Text
	j, _, err := job.LoadDraft(text, nil, nil)
	// At most 400,000 / 70 shops can have so many rows, which makes about 2²⁴ weights.
	if err != nil || j.Model.Kind != "softmax" || j.Data.Features[0].MinCount < 70 {
		t.Errorf("%v:\n%s", err, text)
	}
}
