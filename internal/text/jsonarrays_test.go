package text

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"parley/internal/rows/dictionary"
)

// TestJSONArrays: the bytes are those of package json, and every layout of them is read back.
func TestJSONArrays(t *testing.T) {
	terms := []string{"\t", `"`, `","`, "&<>", `\`, `],"factors":[1],"unseen":0}`, "a", "a,b", "\x7f", "é", "\u2028", "€", "語"}
	factors := []float64{1, 1, 0, 1e-7, 1e21, 1.0 / 3, 1, 1.0 / 3, 2, 2, 2, 5e-324, 12.5}
	for _, v := range []*Vectorizer{
		{options: plainOptions(), source: documents, documents: 9, terms: dictionary.ListOf(terms), factors: factors},
		{options: plainOptions(), source: bags, documents: 9, columns: []uint32{0, 7}, factors: factors[4:6], unseen: 1e-7},
	} {
		want, err := json.Marshal(vectorizerJSON{vectorizerHead{1, v.options, sourceNames[v.source], 9, v.columns}, v.Terms(), v.factors, v.unseen})
		if got, _ := v.MarshalJSON(); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got  %s\nwant %s\nerror %v", got, want, err)
		}
		if _, _, rest := cutArrays(want); bytes.Contains(rest, []byte(termsKey)) || bytes.Contains(rest, []byte(factorsKey)) {
			t.Errorf("package json has to read %s", rest)
		}
		var indented bytes.Buffer
		if err := json.Indent(&indented, want, "", " "); err != nil {
			t.Fatal(err)
		}
		for _, data := range [][]byte{want, indented.Bytes(), bytes.Replace(want, []byte(`,"a",`), []byte(`, "\u0061",`), 1)} {
			read := new(Vectorizer)
			if err := read.UnmarshalJSON(data); err != nil || !slices.Equal(read.Terms(), v.Terms()) || !slices.Equal(read.factors, v.factors) {
				t.Errorf("%s gives %q and %v; error %v", data, read.Terms(), read.factors, err)
			}
		}
	}
}

// BenchmarkVocabulary has the steps that a vocabulary of a million terms takes on a cluster.
func BenchmarkVocabulary(b *testing.B) {
	const parts, terms = 32, 1 << 20
	var sent [parts][]byte
	for i := range sent {
		c := counter(b, plainOptions())
		for n := i; n < terms; n += parts {
			c.Add(fmt.Appendf(nil, "t%d", n))
		}
		sent[i] = marshal(b, c)
	}
	var v *Vectorizer
	var text []byte
	step := func(name string, do func() error) {
		if err := do(); err != nil {
			b.Fatal(err)
		}
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_ = do()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/terms, "ns/term")
		})
	}
	step("merge", func() (err error) {
		sum, part := counter(b, plainOptions()), new(Counter)
		for _, data := range sent {
			if part.UnmarshalBinary(data) != nil || sum.Merge(part) != nil {
				b.Fatal("cannot merge")
			}
		}
		v, err = sum.Finish()
		return err
	})
	step("write", func() (err error) { text, err = v.MarshalJSON(); return err })
	step("read", func() error { return new(Vectorizer).UnmarshalJSON(text) })
	step("index", func() error { v.terms.Index(); return nil })
}
