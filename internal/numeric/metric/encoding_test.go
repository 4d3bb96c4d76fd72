package metric

import (
	"encoding/json"
	"math"
	"reflect"
	"testing"

	"parley/internal/numeric/conformal"
	"parley/internal/numeric/stats"
	"parley/internal/param"
)

func TestStoredFormHasOneFieldForLabelSumAndCovered(t *testing.T) {
	for _, s := range []Summary{{Kind: Counts, LabelSum: 3}, {Kind: Quantiles, Covered: 3}} {
		want := `{"kind":"` + string(s.Kind) + `","bits":0,"rows":0,"unknown":0,"weight":0,"loss":0,"scores":{},"counted":3}`
		if text, err := json.Marshal(&s); err != nil || string(text) != want {
			t.Errorf("encoded %s (%v), want %s", text, err, want)
		}
		var back Summary
		if err := json.Unmarshal([]byte(want), &back); err != nil || back.LabelSum != s.LabelSum || back.Covered != s.Covered {
			t.Errorf("decoded %+v (%v), want %+v", back, err, s)
		}
	}
}

// fillDistinct gives every number below v a value of its own, so that a field that is dropped or swapped shows.
func fillDistinct(v reflect.Value, next *int) {
	*next++
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("json") != "-" {
				fillDistinct(v.Field(i), next)
			}
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fillDistinct(v.Index(i), next)
		}
	case reflect.Float64:
		v.SetFloat(float64(*next) + 0.1)
	case reflect.Int, reflect.Int64, reflect.Uint32:
		v.Set(reflect.ValueOf(*next * 1000).Convert(v.Type()))
	}
}

// A field that is added to Summary fails this test until Code has it too.
func TestCodeKeepsWhatJSONKeeps(t *testing.T) {
	var s Summary
	fillDistinct(reflect.ValueOf(&s).Elem(), new(int))
	s.Kind, s.Confusion = Multiclass, Confusion{7: 3, 1 << 20: 500}
	s.LabelSum, s.Covered, s.Counted = 3, 4, 0

	encoder := stats.NewEncoder(nil)
	if !s.Code(encoder) {
		t.Error("finite sums count as infinite")
	}
	var back Summary
	decoder := stats.NewDecoder(encoder.Encoded())
	if back.Code(decoder); !decoder.Complete() || !reflect.DeepEqual(back, s) {
		t.Errorf("decoded %+v, want %+v", back, s)
	}
	s.Calibration[1].Sum = math.Inf(1)
	if s.Code(stats.NewEncoder(nil)) {
		t.Error("an infinite sum counts as finite")
	}
}

func TestSummaryIsSentWhole(t *testing.T) {
	var sent Summary
	fillDistinct(reflect.ValueOf(&sent).Elem(), new(int))
	sent.Kind = Batches
	sent.Bits = 32
	sent.Counted = 0
	sent.ClassExcess = []float64{1, math.Inf(-1)}
	sent.Residuals = []conformal.Row{{Prediction: 0.1, Label: -2, Count: 3}}
	sent.Ranking = &Ranking{Users: 4, SquaredGains: 0.1}
	sent.Reported = Reported{"penalty": {Sum: 0.3, Weight: 2}}
	sent.Target("click").AddClassified([]float64{-1, 0.5, 3}, []float64{0.1, 0.2, 0.3}, []bool{false, false, true}, nil)
	sent.Target("spend").AddCounts([]float64{0, 1}, []float64{1, 2.5}, []float32{0, 2}, nil, []float32{0.5, 3})

	data := sent.Encode()
	got, err := Decode(data)
	if err != nil || !reflect.DeepEqual(got, &sent) {
		t.Errorf("decoded %+v (%v), want %+v", got, err, sent)
	}
	for n := range data {
		if _, err := Decode(data[:n]); param.KindOf(err) != param.Invalid {
			t.Fatalf("%d of %d bytes: %v", n, len(data), err)
		}
	}
	sent.Scores.Positives = sent.Scores.Positives[1:]
	if _, err := Decode(sent.Encode()); param.KindOf(err) != param.Invalid {
		t.Errorf("scores without counts: %v", err)
	}
}
