package csv

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/feature"
	featurefit "parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
	"parley/internal/parse/charset"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

var (
	typedNames = []string{"y", "a", "b", "c", "w"}
	oddNumbers = []float64{math.NaN(), math.Inf(1), math.Inf(-1), math.Copysign(0, -1), 1e300, -1e39, 5e-324, 1e-5, 1e15, 1 << 53, 1e21, 1234567.125,
		999999.125, -999, float64(float32(-999.9)), 1.125, 0.1 + 0.2, 980924709, 1980924709, 1980924709123, 43211503, 20240131}
	oddTexts = []string{"", " ", " a ", "\t", "NA", "-", "a,b", `"`, "x\r\ny", "\uFEFFa", "\xFF", "\xC3", "\xBC", "u\u0308", "3", "3.0", "03", "-0", "1,234", "$5",
		"True", "FALSE", "9007199254740993", "2001-01-31 07:05", "3001-01-01T00:00:00Z", "12345e67", "the cat and the dog"}
	typedReadings = []cell.Reading{cell.AsNumber, cell.AsCategory, cell.AsTime, cell.PointNumber, cell.CommaNumber, cell.PointPercent, cell.DayFirst}
)

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// typedColumn returns random cells of a style, from 0 to 6. One in rarity is odd.
func typedColumn(r *rand.Rand, style, rarity, rows int) table.Column {
	c := table.Column{Kind: []table.Kind{table.Number, table.Number, table.Number, table.Number, table.Time, table.Text, table.Text}[style]}
	for range rows {
		x := []float64{float64(r.IntN(3)), float64(r.IntN(1<<r.IntN(40)) - 5), float64(r.IntN(1e5)) / pick(r, 10.0, 1e3, 1e4), r.NormFloat64(), 0, 0, 0}[style]
		at, text := int64(1.6e18)+r.Int64N(1e8)*1e9, fmt.Sprintf("%x", r.Uint64()>>r.IntN(64))
		if style == 6 {
			text = fmt.Sprint(r.IntN(4))
		}
		if r.IntN(rarity) == 0 {
			x, at, text = pick(r, oddNumbers...), pick(r, 0, -1, math.MinInt64, int64(r.Uint64())), pick(r, oddTexts...)
		}
		c.Numbers, c.Times, c.Missing = append(c.Numbers, x), append(c.Times, at), append(c.Missing, r.IntN(2*rarity) == 0)
		c.Start, c.Text = append(c.Start, uint32(len(c.Text))), append(c.Text, text...)
		c.End = append(c.End, uint32(len(c.Text)))
	}
	return c
}

// typedTable is some batches with the columns typedNames, each as a block and as csv text.
type typedTable struct {
	rows          []int
	blocks, texts [][]byte
	zone          string
}

// newTypedTable writes numbers as a job with these rules knows them.
func newTypedTable(r *rand.Rand, rules compat.DataRules) *typedTable {
	t := &typedTable{zone: pick(r, "", table.WallClock, "Europe/Berlin", "+05:30")}
	styles := []int{pick(r, 0, 0, r.IntN(7)), r.IntN(7), r.IntN(7), r.IntN(7), pick(r, 0, 2, r.IntN(7))}
	for range 2 {
		b := table.Batch{Rows: 1 + r.IntN(60)}
		for _, style := range styles {
			b.Columns = append(b.Columns, typedColumn(r, pick(r, style, style, style, 6), pick(r, 4, 30, 1000), b.Rows))
		}
		var text []byte
		for row := range b.Rows {
			for i := range b.Columns {
				c := &b.Columns[i]
				cell := c.AppendText(nil, row)
				if !rules.Has(compat.PlainLongNumbers) && c.Kind == table.Number && !c.IsMissing(row) {
					cell = table.AppendLegacyNumber(nil, c.Numbers[row])
				}
				text = append(AppendCell(text, cell, ',', c.IsMissing(row)), ',')
			}
			text = append(text, "end\n"...) // so that no line is blank
		}
		t.rows, t.blocks, t.texts = append(t.rows, b.Rows), append(t.blocks, b.AppendBlock(nil, 0, b.Rows)), append(t.texts, text)
	}
	return t
}

// batch returns columns of batch i, from its block or from its text.
func (t *typedTable) batch(i int, want []int, typed bool) *table.Batch {
	b := new(table.Batch)
	if !typed {
		(&Parser{Dialect: Dialect{Comma: ','}, Columns: len(typedNames) + 1, Want: want}).Parse(b, nil, t.texts[i])
	} else if err := b.ReadBlock(t.blocks[i], want, 0, t.rows[i]); err != nil {
		panic(err)
	}
	for c := range b.Columns {
		b.Columns[c].Zone = t.zone
	}
	return b
}

func randomSpec(r *rand.Rand) featurefit.Spec {
	above := 0.5
	// So many Rows leave the sample empty, which has typed numbers by their bits.
	s := featurefit.Spec{Rows: 1 << 50, Rules: pick(r, compat.DataRules(1+r.IntN(feature.Rules)), feature.Rules), Holdout: pick(r, 0, 0.3), Read: map[string]cell.Reading{},
		Label:   pick(r, &job.Label{Column: "y"}, &job.Label{Column: "y", Above: &above}, &job.Label{Column: "y", Map: map[string]float64{"1": 1, "1e+15": 2, "*": 0}}),
		Target:  pick(r, featurefit.NoTarget, featurefit.ForClasses, featurefit.ForNumbers),
		Hash:    pick(r, nil, &job.Hash{Bits: pick(r, 3, 22)}),
		Weight:  pick(r, nil, nil, &job.Column{Column: "w"}),
		Missing: pick(r, nil, nil, []string{"-999", "-999.9", "1125", "NaN", "1e300", "0", "1970-01-01T00:00:00Z"}),
		Quality: pick(r, nil, nil, &job.Quality{Unique: "a", Range: map[string][]float64{"b": {0, 1e9}}}),
		Text:    pick(r, nil, nil, nil, &job.Text{Field: job.ColumnNames{"c"}, MinDF: 1, MaxDF: 1, Stop: job.StopWords{Language: "none"}, NGrams: []int{1, 1}, Weight: "count", IDF: "smooth"}),
	}
	for _, name := range typedNames {
		if r.IntN(8) == 0 && s.Rules.Has(compat.TypeInference) {
			s.Read[name] = pick(r, typedReadings...)
		}
	}
	if r.IntN(2) == 0 {
		for _, name := range []string{"a", "b"} {
			s.Features = append(s.Features, pick(r, job.Feature{Numeric: name}, job.Feature{Numeric: name, Transform: []string{"log1p", "standardize"}},
				job.Feature{Numeric: name, Bins: 4}, job.Feature{Category: name, MinCount: 2}, job.Feature{Time: name, Parts: []string{"hour", "year"}}))
		}
		s.Features = append(s.Features, pick(r, job.Feature{Category: "c"}, job.Feature{Cross: []string{"a", "c"}}))
	}
	return s
}

// outcome writes down all that a job makes of a training and a test table, as training does it.
func outcome(s featurefit.Spec, train, test *typedTable, typed bool) (out []byte, applied bool) {
	var fit *featurefit.Fit
	for range 2 { // the second time with the inferred types
		p, err := featurefit.Compile(s, typedNames, false)
		if err != nil {
			return fmt.Appendln(out, err), false
		}
		fit = p.NewFit()
		for i := range train.rows {
			b := train.batch(i, p.Want(), typed)
			fit.Add(b, featurefit.BatchOrigin{Row: int64(100 * i)})
			out = fmt.Appendln(out, b.Bad)
		}
		encoded, err := fit.MarshalBinary()
		out, s.Read = fmt.Appendf(out, "%x %v\n", encoded, err), fit.Readings()
	}
	tr, err := fit.Finish()
	if err != nil {
		return fmt.Appendln(out, err), false
	}
	for _, rows := range []*typedTable{train, test} {
		a, err := tr.Bind(typedNames)
		if rows == test {
			a, err = tr.BindUnlabeled(typedNames)
		}
		if err != nil {
			return fmt.Appendln(out, err), false
		}
		for i := range rows.rows {
			b, csr := rows.batch(i, a.Want(), typed), batch.CSR{}
			a.Apply(&csr, b)
			out = fmt.Appendln(out, b.Bad, a.Blank(), csr)
		}
	}
	return out, true
}

// TestTypedCellsMeanTheirText checks that typed batches give the same statistics, bad rows and
// features as the same rows in csv.
func TestTypedCellsMeanTheirText(t *testing.T) {
	jobs, complete := 600, 0
	if testing.Short() {
		jobs = 100
	}
	for seed := range jobs {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		s := randomSpec(r)
		train, test := newTypedTable(r, s.Rules), newTypedTable(r, s.Rules)
		want, applied := outcome(s, train, test, false)
		got, _ := outcome(s, train, test, true)
		// Typed files have no encoding to set.
		want = bytes.ReplaceAll(want, []byte(charset.ShortAdvice), []byte("convert the file to UTF-8"))
		for i, line := range bytes.Split(want, newline) {
			if other := bytes.Split(got, newline)[i]; !bytes.Equal(line, other) {
				t.Fatalf("seed %d, line %d: text gives\n%.3000s\ntyped cells give\n%.3000s", seed, i, line, other)
			}
		}
		if applied {
			complete++
		}
	}
	if complete < jobs/3 {
		t.Errorf("only %d of %d jobs get as far as features", complete, jobs)
	}
}
