package fitting

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/plan"
)

// shop is a table with columns for all purposes.
func shop() *data {
	d := &data{columns: []string{"", "x1", "x2", "x*", "km/h", "c1", "rate", "note", "xw", "xlabel"}}
	for i := range 8 {
		n := strconv.Itoa(i)
		d.rows = append(d.rows, []string{n, n, n, n, n, "a", []string{"0.3", "0.30000000000000004"}[i%2], "hello", "1", n})
	}
	return d
}

// shopSpec returns the Spec of a job for shop with more keys of data.
func shopSpec(t *testing.T, keys string) Spec {
	t.Helper()
	j, err := job.Parse("job.yaml", []byte("{model: linear, output: o, data: {train: a.csv, label: xlabel, weight: xw, "+keys+"}}"), nil)
	if err == nil {
		j, err = job.Decode(j.Canonical())
	}
	if err != nil {
		t.Fatal(err)
	}
	d := &j.Data
	return Spec{Rules: feature.Rules, Label: d.Label, Weight: &job.Column{Column: d.Weight.Column}, Features: d.Features, Text: d.Text, Hash: d.Hash}
}

func TestListsAndPatterns(t *testing.T) {
	for features, want := range map[string]string{
		`{numeric: [x2, x1]}`:                              "x2 x1",
		`{numeric: "x?"}`:                                  "x1 x2 x*",
		`{numeric: "x*"}`:                                  "x*",
		`{numeric: ["k*", "?[0-9]"]}, {category: c1}`:      "km/h x1 x2 c1=a",
		`{category: "c*"}, {numeric: "*1"}`:                "c1=a x1",
		`{numeric: "x**"}, {ignore: ["*2", "x*"]}`:         "x1",
		`{ignore: ["x**", "*e"]}`:                          "km/h",
		`{numeric: "k*"}, {numeric: "k*", bins: 2}`:        "km/h km/h bin 0 [0,3.5) km/h bin 1 [3.5,7]",
		`{numeric: x1}, {numeric: "z*"}`:                   `data.features[1]: no column matches the pattern "z*"`,
		`{numeric: "xl*"}`:                                 `data.features[0]: the pattern "xl*" matches only columns that have another use (xlabel)`,
		`{numeric: "x["}`:                                  `data.features[0]: "x[" is neither a column nor a valid pattern`,
		`{numeric: [x1, x2]}, {category: [c1, elsewhere]}`: `data.features[1].category: no column "elsewhere"`,
	} {
		s := shopSpec(t, "features: ["+features+"]")
		if _, err := Compile(s, shop().columns, false); err != nil {
			if !strings.HasPrefix(err.Error(), want) || !strings.HasPrefix(want, "data.") {
				t.Errorf("%s: %v, want %s", features, err, want)
			}
		} else if got := strings.Join(shop().transform(t, s).Layout().Names(), " "); got != want {
			t.Errorf("%s: %s, want %s", features, got, want)
		}
	}
}

func TestEveryColumnIsAccountedFor(t *testing.T) {
	unnamed := `"": ` + whyUnnamed
	constant := "c1: it has the same value in all rows"
	for keys, want := range map[string][]string{
		`hash: 8`:                                {"rate: " + whyConstant, unnamed},
		`features: [{numeric: "x?"}]`:            {unnamed, "km/h, c1, rate, note: " + whyUnlisted},
		`text: note`:                             {unnamed, "x1, x2, x*, km/h, c1, rate: " + whyBesideText},
		`text: note, features: [{ignore: "r*"}]`: {constant, unnamed, "rate: " + whyIgnored},
	} {
		d := shop()
		f := d.fit(t, shopSpec(t, keys))
		tr, err := f.Finish()
		if err != nil {
			t.Fatal(err)
		}
		_, ignored := Grouped(f.plan.Account(tr, f.Revised(tr), d.columns, nil, 8))
		var got []string
		for _, d := range ignored {
			got = append(got, d.Column+": "+d.Why)
			if text, _ := json.Marshal(d); !strings.Contains(string(text), `"as":"ignore"`) || !strings.Contains(string(text), `"ignored":true`) {
				t.Errorf("in JSON: %s", text)
			}
		}
		same(t, got, want)
	}
}

func TestManyCategories(t *testing.T) {
	d := &data{columns: []string{"user", "x"}}
	for i := range oldAutoCategories + 3 {
		d.rows = append(d.rows, []string{fmt.Sprint("u", i%(oldAutoCategories+1)), strconv.Itoa(i % 7)})
	}
	same(t, d.transform(t, Spec{Rules: 9}).Layout().Names(), []string{"user=u0", "user=u1", "user=(other)", "x"})

	d.rows = d.rows[:100]
	f := d.plan(t, Spec{Rules: feature.Rules}).NewFit()
	f.features.auto[0].values.room = 200
	f.Add(d.batch(f.plan.Want(), d.all()), BatchOrigin{})
	tr, err := f.Finish()
	if err != nil || len(f.Dropped()) != 1 || f.Revised(tr)[0].Why != whyTooMany("user") {
		t.Errorf("beyond the limit: %v, warnings %v", err, f.Dropped())
	}
}

func TestSpellingsOfCategories(t *testing.T) {
	columns := []string{"city", "promo", "size"}
	train := &data{columns, [][]string{{"Mu\u0308nchen", "True", "1"}, {"M\u00fcnchen", "True", "1"}}}
	asked := &data{columns, [][]string{{"M\u00fcnchen", "true", "1.0"}, {"Mu\u0308nchen", "TRUE", "1.00"}}}
	for _, s := range []Spec{{}, {Hash: &job.Hash{Bits: 20}}, {Features: []job.Feature{{Category: "city"}, {Cross: columns}}}} {
		s.Rules = feature.Rules
		tr := train.transform(t, s)
		want, _ := train.apply(t, tr)
		got, _ := asked.apply(t, tr)
		same(t, got.Columns, want.Columns)
		same(t, got.Columns[:got.Offsets[1]], got.Columns[got.Offsets[1]:])
	}
}

func TestUnseenCategories(t *testing.T) {
	cities := func(rows int, more ...string) *data {
		d := &data{columns: []string{"id", "city"}}
		for i := range rows + len(more) {
			city := []string{"Oslo", "Rome", "True"}[i%3]
			if i >= rows {
				city = more[i-rows]
			}
			d.rows = append(d.rows, []string{fmt.Sprint("r", rows, "-", i), city})
		}
		return d
	}
	s := Spec{Rules: feature.Rules}
	for _, test := range []struct {
		train, test      *data
		warning, counted string
	}{
		{cities(300), cities(200, "true"), "", ""},
		{cities(300), cities(99, "Bonn"), `city in 1 of 100 rows (such as "Bonn")`, "1 of city"},
		{cities(300), cities(199, "Bonn"), "", "1 of city"},
		{cities(300, "Ulm"), cities(199, "Bonn", "Ulm"), "", "2 of city"}, // as rare as expected
		{cities(300, "Ulm"), cities(20, "Bonn", "Ulm", "Kiel", "Kiel"), `city in 3 of 24 rows (such as "Kiel")`, "4 of city"},
		{cities(30, "Ulm", "Bern", "Graz", "Linz"), cities(30, "Bonn", "Kiel", "Pisa"), "", "3 of city"}, // a long tail
	} {
		tr := test.train.transform(t, s)
		got := test.train.fit(t, s).UnseenIn(tr, test.test.fit(t, s))
		if (len(got) > 0) != (test.warning != "") || len(got) > 0 && !strings.Contains(got[0].Message, "not trained on: "+test.warning+":") {
			t.Errorf("warnings %v, want %q", got, test.warning)
		}
		rows, _ := test.test.apply(t, tr)
		unseen := tr.NewUnseen()
		for row := range rows.Rows() {
			unseen.Add(rows, row)
		}
		same(t, unseen.List(false), test.counted)
	}

	s.Holdout, s.FitsTrainingRows = 0.25, true
	d, held := cities(100), 0
	for i := range d.rows {
		if plan.HeldOut(int64(i), s.Holdout, 0) {
			d.rows[i][1], held = "Bonn", held+1
		}
	}
	f := d.plan(t, s).NewFit()
	text, _ := d.fit(t, s).MarshalBinary()
	if sent, err := d.plan(t, s).DecodeFit(text); err != nil || f.Merge(sent) != nil {
		t.Fatal(err)
	}
	if got := f.UnseenIn(d.transform(t, s), nil); len(got) != 1 || !strings.Contains(got[0].Message, fmt.Sprintf("city in %d of %d rows", held, held)) {
		t.Errorf("of the holdout: %v", got)
	}
}
