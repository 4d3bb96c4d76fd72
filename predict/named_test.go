package predict

import (
	"math"
	"strings"
	"testing"

	"parley/internal/usermodel"
)

func TestNamedOutputsAreValidJSON(t *testing.T) {
	nan, inf := float32(math.NaN()), float32(math.Inf(1))
	s := Scores{
		Rows: 2, output: Named,
		outputs:       []usermodel.Output{{Name: `"a"`}, {Name: "m", Shape: []int64{2, 3}}},
		quotedOutputs: quoteAll([]string{`"a"`, "m"}),
		Named:         [][]float32{{0.1, 7}, {1, 2, 3, 4, 5, 6, 0, 0, 0, -inf, nan, inf}},
	}
	for row, want := range []string{`{"\"a\"":0.1,"m":[[1,2,3],[4,5,6]]}`, `{"\"a\"":7,"m":[[0,0,0],["-Inf",null,"+Inf"]]}`} {
		if got := string(s.AppendValue(nil, row)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if err := s.CheckNamed(10); err == nil || !strings.Contains(err.Error(), `row 12: the output "m" has the value -Inf`) {
		t.Errorf("the error is %v", err)
	}
}
