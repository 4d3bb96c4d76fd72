package process

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
)

// TestPredictionsHaveAllDigitsOfLabels: class codes and numbers that float32 cannot hold.
func TestPredictionsHaveAllDigitsOfLabels(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	codes, numbers := "x,label\n", "x,label\n"
	for i := range 60 {
		codes += fmt.Sprintf("%d,%d\n", i%2, 43211503+i%2)
		numbers += fmt.Sprintf("%d,%d\n", i%20, 1_000_000_000+i%20)
	}
	p.write("codes.csv", codes)
	p.write("numbers.csv", numbers)
	p.write("rows.csv", "x\n0\n1\n")
	p.write("labels.yaml", "data: {train: codes.csv}\nmodel: softmax\noutput: out\n")
	p.ok("train", "labels.yaml")
	if got := p.run("predict", "out", "rows.csv").stdout; got != "43211503\n43211504\n" {
		t.Errorf("classes %q", got)
	}
	p.ok("train", "labels.yaml", "--force", "data.train.path=numbers.csv", "model.kind=linear")
	_, second, _ := strings.Cut(strings.TrimSpace(p.run("predict", "out", "rows.csv").stdout), "\n")
	if x, err := strconv.ParseFloat(second, 64); err != nil || math.Abs(x-1_000_000_001) > 0.1 {
		t.Errorf("number %q", second)
	}
}
