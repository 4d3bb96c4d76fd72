package survey

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/job"
)

func TestDraftOfADecomposition(t *testing.T) {
	table := func(rows int) *Survey {
		return generate(t, "name,x,y,sum,copy,constant,flag,kind,label", rows, func(r dice) []any {
			x, y := r.Float64(), r.Float64()
			return []any{fmt.Sprint("car ", r.Int32()), x, y, x + y, x, 0.1, r.IntN(2) == 0, fmt.Sprint("k", r.IntN(3)), r.IntN(2)}
		})
	}
	mixed := table(300)
	counts := generate(t, "user,cat,dog,zip", 300, func(r dice) []any { return []any{r.IntN(4), r.IntN(4), r.IntN(4), 10000 + r.IntN(3)} })
	news := generate(t, "text,year", 50, func(r dice) []any { return []any{fmt.Sprint("the news of day ", r.Int32()), 2000 + r.IntN(9)} })
	vectors := take(t, "jsonl", strings.Repeat(`{"n": 1, "v": [0.5, 2.5, 1.5]}`+"\n"+`{"n": 2, "v": [1.5, 0.5, 3.5]}`+"\n", 20))
	oneHot := take(t, "libsvm", strings.Repeat("0 1:1\n0 2:1\n0 3:1\n", 200))
	const pca = "model.kind=lsi model.center=true "
	for _, c := range []struct {
		survey    *Survey
		overrides string
		want      []string // in the job or its notes
	}{
		{mixed, pca, []string{`[x, "y", sum, copy, constant, flag]`, "topics: 3, center: true, standardize: true", "standardize=false", "out kind, label, name."}},
		{mixed, pca + "model.standardize=false", []string{"topics: 3,", "standardize=true"}},
		{mixed, pca + "data.read.kind=category data.read.flag=ignore", []string{"{category: [kind]}", "topics: 4,"}},
		{mixed, pca + `data.features=[{"numeric":["x","co*"]}]`, []string{"topics: 1,", "data.features decides"}},
		{mixed, "model.kind=lsi", []string{"topics: 4}", "neither centered"}},
		{table(3), pca, []string{"topics: 2,"}},
		{counts, "model.kind=lda", []string{"[user, cat, dog]", "topics: 2}", "leaves out zip."}},
		{news, pca, []string{"field: text", "not standardized"}},
		{vectors, pca, []string{"{numeric: [v]}", "topics: 1, center: true, standardize: false"}},
		{oneHot, pca, []string{"topics: 2,", "not standardized"}},
		{oneHot, "model.kind=lsi", []string{"topics: 3}"}},
	} {
		given, err := job.Given(strings.Fields(c.overrides))
		if err != nil {
			t.Fatal(err)
		}
		text, notes, err := draftFor(c.survey, given, AnyModel)
		for _, want := range c.want {
			if all := fmt.Sprint(string(text), notes); err != nil || !strings.Contains(all, want) {
				t.Errorf("%s: %v, want %q in:\n%s", c.overrides, err, want, all)
			}
		}
	}
}
