package record

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"parley/internal/linalg"
)

type stage int

type state struct {
	loss   float64
	done   bool
	stage  stage
	vector [2]float64
	flags  [2]bool
}

func (s *state) fields() Fields {
	return Fields{&s.loss, Fields{&s.done, &s.stage}, s.vector[:], s.flags[:]}
}

func TestRoundTrip(t *testing.T) {
	want := state{math.Inf(1), true, -3, [2]float64{0.1, 7}, [2]bool{false, true}}
	words := want.fields().Append(nil)
	if got := linalg.FromWords(nil, words); !slices.Equal(got, []float64{math.Inf(1), 1, -3, 0.1, 7, 0, 1}) {
		t.Errorf("the record is %v", got)
	}
	var got state
	rest, err := got.fields().Cut(append(words, 9))
	if err != nil || !reflect.DeepEqual(got, want) || !slices.Equal(rest, []float32{9}) {
		t.Errorf("decoded %+v, rest %v, error %v", got, rest, err)
	}
}

func TestMalformed(t *testing.T) {
	for name, values := range map[string][]float64{
		"short":    make([]float64, 6),
		"long":     make([]float64, 8),
		"boolean":  {1: 2, 6: 0},
		"fraction": {2: 0.5, 6: 0},
		"NaN":      {2: math.NaN(), 6: 0},
	} {
		if new(state).fields().Decode(linalg.AppendWords(nil, values)) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
