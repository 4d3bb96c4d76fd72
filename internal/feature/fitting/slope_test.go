package fitting

import (
	"fmt"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

var slopeByC = job.Feature{Cross: []string{"x", "c"}, Slope: true}

// encoded returns some rows as a saved Transform of other rows encodes them.
func encoded(t *testing.T, s Spec, train, rows *data) []string {
	t.Helper()
	tr := saved(t, train.transform(t, s))
	out, _ := rows.apply(t, tr)
	return show(out, tr)
}

func TestSlopes(t *testing.T) {
	train, rows := parse("x,c", "2000,True", "2004,b"), parse("x,c", "2003,True", "2006,new")
	s := Spec{Rules: feature.Rules, Features: []job.Feature{{Category: "c"}, slopeByC}}
	same(t, encoded(t, s, train, rows), []string{"c=True:1 x×c=true:1 x:2003", "x×c=b:2 x×c=true:2 x:2006"})
	s.Rules = 4
	same(t, encoded(t, s, train, parse("x,c", "2003,b", "2006,new")), []string{"c=b:1 x×c=b:2003 x:2003", "x:2006"})

	// Without the main effect, a center would change the model.
	s = Spec{Rules: feature.Rules, Features: []job.Feature{slopeByC}}
	same(t, encoded(t, s, train, rows)[0], "x×c=true:2003 x:2003")

	s = Spec{Rules: feature.Rules, Hash: &job.Hash{Bits: 20}, Features: []job.Feature{{Category: "c"}, slopeByC}}
	same(t, train.transform(t, s).Definition().States[1].Deviation, 2.0)
}

func TestUnseenInCross(t *testing.T) {
	train, rows := parse("c,d", "a,p", "a,q", "b,q"), parse("c,d", "new,q", "b,new", "b,p", "new,new")
	s := Spec{Rules: feature.Rules, Features: []job.Feature{{Cross: []string{"c", "d"}}}}
	same(t, encoded(t, s, train, rows), []string{"c×d=a×q:0.5 c×d=b×q:0.5", "c×d=b×q:0.5", "", ""})
	s.Rules = 4
	same(t, encoded(t, s, train, rows), []string{"", "", "", ""})
}

func TestBooleansAsDigits(t *testing.T) {
	train, rows := parse("c,d", "1,False", "0,True"), parse("c,d", "true,0", "FALSE,1.0")
	for _, s := range []Spec{
		{Features: []job.Feature{{Category: "c"}, {Category: "d"}}},
		{Features: []job.Feature{{Cross: []string{"c", "d"}}}},
		{Features: []job.Feature{{Category: "c"}, {Cross: []string{"c", "d"}}}, Hash: &job.Hash{Bits: 20}},
		{Features: []job.Feature{{Numeric: "c"}}},
	} {
		s.Rules = feature.Rules
		same(t, encoded(t, s, train, rows), encoded(t, s, train, train))
	}
}

// sizes has distinct numbers x and z, a category c, and its other spelling in one row of d.
func sizes() *data {
	lines := []string{"x,z,c,d,zip", "0,0,a,Card,10115"}
	for i := 1; i <= 100; i++ {
		lines = append(lines, fmt.Sprintf("%d,%d,%c,card,%d", i, 2*i, 'a'+i%2, 10115+i%3))
	}
	return parse(lines...)
}

func TestCategoryWarnings(t *testing.T) {
	for want, s := range map[string]Spec{
		"":                   {Features: []job.Feature{{Category: "c", MinCount: 5}, {Cross: []string{"c", "zip"}}}},
		"similar_categories": {},
		"sparse_cross":       {Features: []job.Feature{{Cross: []string{"x", "z"}}}},
		"min_count_unused":   {Features: []job.Feature{{Category: "c", MinCount: 5}}, Hash: &job.Hash{Bits: 20}},
	} {
		s.Rules = feature.Rules
		f, got := sizes().fit(t, s), ""
		for _, w := range f.CategoryWarnings(sizes().transform(t, s)) {
			got += w.Code
		}
		same(t, got, want)
		same(t, f.plan.NeedsFit(), true)
	}
}

func TestCodeNames(t *testing.T) {
	for want, names := range map[bool][]string{
		true:  {"zip", "ZIP5", "billing_zipcode", "PostalCode", "product code", "store_nbr", "PLZ"},
		false: {"lines_of_code", "zip_population", "median_income_zip", "gzip", "contract", "code_size"},
	} {
		for _, name := range names {
			if coltype.IsCodeName(name) != want {
				t.Errorf("%s is a code: %v", name, !want)
			}
		}
	}
	same(t, sizes().fit(t, Spec{Rules: feature.Rules}).Readings()["zip"], cell.AsCategory)
	same(t, sizes().fit(t, Spec{Rules: 4}).Readings()["zip"], cell.AsNumber)
}

func TestProducts(t *testing.T) {
	for want, features := range map[string][]job.Feature{
		"x:52 z:103 x×z:6":          {{Numeric: "x"}, {Numeric: "z"}, {Cross: []string{"x", "z"}}},
		"x:52 c=a:1 x×c=a:2":        {{Numeric: "x"}, {Category: "c"}, {Cross: []string{"c", "x"}}},
		"x:52 z:103 x×z×c=a:5356":   {{Numeric: "x"}, {Numeric: "z"}, {Cross: []string{"x", "z", "c"}, Slope: true}},
		"zip:10115 zip×c=10115×a:1": {{Numeric: "zip"}, {Cross: []string{"zip", "c"}}},
	} {
		same(t, encoded(t, Spec{Rules: feature.Rules, Features: features}, sizes(), parse("x,z,c,zip", "52,103,a,10115")), []string{want})
	}
}
