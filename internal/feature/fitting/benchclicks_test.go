package fitting

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

const clickBlocks, clickRows, clickIntegers, clickIDs = 64, 512, 13, 26

// clickData returns blocks like a log of clicks: a label, counts and hexadecimal ids with long tails.
func clickData(typed bool) (names []string, blocks []*table.Batch) {
	r := rand.New(rand.NewPCG(1, 1))
	for i := range 1 + clickIntegers + clickIDs {
		names = append(names, fmt.Sprint("c", i))
	}
	for range clickBlocks {
		b := &table.Batch{Rows: clickRows, Columns: make([]table.Column, len(names))}
		for i := range b.Columns {
			c := &b.Columns[i]
			for range clickRows {
				n := r.Uint32N(2 << r.IntN(1+i%20))
				c.Start, c.Missing = append(c.Start, uint32(len(c.Text))), append(c.Missing, i%3 == 1 && r.IntN(4) == 0)
				if i > clickIntegers {
					c.Text = fmt.Appendf(c.Text, "%08x", (n+uint32(i))*0x9E3779B1)
				} else if c.Text = strconv.AppendInt(c.Text, int64(n), 10); typed {
					c.Kind, c.Numbers = table.Number, append(c.Numbers, float64(n))
				}
				c.End = append(c.End, uint32(len(c.Text)))
			}
		}
		blocks = append(blocks, b)
	}
	return names, blocks
}

// perRow runs a benchmark, and reports its time for each of some rows or terms.
func perRow(b *testing.B, name string, rows int, do func() error) {
	b.Run(name, func(b *testing.B) {
		for b.Loop() {
			if err := do(); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N*rows), "ns/row")
	})
}

// benchmarkSteps measures all steps from batches to features. Each quarter of the batches is a unit.
func benchmarkSteps(b *testing.B, s Spec, names []string, blocks []*table.Batch) {
	p := (&data{columns: names}).plan(b, s)
	rows := len(blocks) * blocks[0].Rows
	var units [4]*Fit
	var encoded [4][]byte
	var total *Fit
	var tr *feature.Transform
	steps := []struct {
		name string
		do   func(unit int) error
	}{
		{"fit", func(u int) error {
			units[u] = p.NewFit()
			for i := u; i < len(blocks); i += len(units) {
				units[u].Add(blocks[i], BatchOrigin{Row: int64(i * blocks[0].Rows)})
			}
			return nil
		}},
		{"encode", func(u int) (err error) { encoded[u], err = units[u].MarshalBinary(); return err }},
		{"merge", func(u int) error {
			if u == 0 {
				total = p.NewFit()
			}
			f, err := p.DecodeFit(encoded[u])
			return cmp.Or(err, total.Merge(f))
		}},
	}
	for _, step := range steps {
		all := func() error { return errors.Join(step.do(0), step.do(1), step.do(2), step.do(3)) }
		if err := all(); err != nil { // the next step needs it, whichever are selected
			b.Fatal(err)
		}
		perRow(b, step.name, rows, all)
	}
	perRow(b, "finish", rows, func() (err error) {
		if tr, err = total.Finish(); err == nil {
			_, err = tr.MarshalJSON()
		}
		return err
	})
	tr, _ = total.Finish()
	a, _ := tr.Bind(names)
	var out batch.CSR
	perRow(b, "apply", rows, func() error {
		for _, block := range blocks {
			out = batch.CSR{Labels: out.Labels[:0], Offsets: out.Offsets[:0], Columns: out.Columns[:0], Values: out.Values[:0]}
			a.Apply(&out, block)
		}
		return nil
	})
}

func BenchmarkClicks(b *testing.B) {
	names, typed := clickData(true)
	_, text := clickData(false)
	plain := Spec{Rules: feature.Rules, Label: &job.Label{Column: names[0]}}
	hashed, listed := plain, plain
	hashed.Hash = &job.Hash{Bits: 22}
	for i, name := range names[1:] {
		if i < clickIntegers {
			listed.Features = append(listed.Features, job.Feature{Numeric: name, Bins: 20})
		} else {
			listed.Features = append(listed.Features, job.Feature{Category: name, MinCount: 10})
		}
	}
	b.Run("hashed/typed", func(b *testing.B) { benchmarkSteps(b, hashed, names, typed) })
	b.Run("hashed/text", func(b *testing.B) { benchmarkSteps(b, hashed, names, text) })
	b.Run("automatic/typed", func(b *testing.B) { benchmarkSteps(b, plain, names, typed) })
	b.Run("listed/typed", func(b *testing.B) { benchmarkSteps(b, listed, names, typed) })
}

// BenchmarkVocabulary has documents of one word, and nearly as many terms as documents.
func BenchmarkVocabulary(b *testing.B) {
	const terms = 1 << 20
	r := rand.New(rand.NewPCG(1, 1))
	var blocks []*table.Batch
	for range terms / clickRows {
		d := &data{}
		for range clickRows {
			d.rows = append(d.rows, []string{strconv.FormatUint(r.Uint64N(1<<(30+r.IntN(30))), 36)})
		}
		blocks = append(blocks, d.batch([]int{0}, d.all()))
	}
	s := Spec{Rules: feature.Rules, Text: &job.Text{Field: job.ColumnNames{"text"}, MinDF: 1, MaxDF: 1, Stop: job.StopWords{Language: "none"}, NGrams: []int{1, 1}, Weight: "tfidf", IDF: "smooth"}}
	b.Run(fmt.Sprint("terms=", terms), func(b *testing.B) { benchmarkSteps(b, s, []string{"text"}, blocks) })
}
