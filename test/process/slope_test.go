package process

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"parley/internal/artifact/inference"
)

// slopePlace has lines of y with the slope 2 in the city a, which has most rows, and 3 in b. The noise cancels.
func slopePlace(t *testing.T) *place {
	p := newPlace(t)
	rows := "size,city,y\n"
	for i := range 240 {
		size, b := 50+i/8, i/2%4/3
		rows += fmt.Sprintf("%d,%c,%d\n", size, 'a'+b, size*(2+b)+i%2*2-1)
	}
	p.write("rows.csv", rows)
	p.write("slopes.yaml", "data: rows.csv\nmodel: {kind: linear}\nrun: {checkpoint: off}\noutput: out\n")
	return p
}

func TestSummaryOfSlopes(t *testing.T) {
	t.Parallel()
	p := slopePlace(t)
	p.ok("train", "slopes.yaml", "model.inference=true",
		"data.features=[{numeric: size, scale: 0.1, transform: [standardize]}, {category: city, reference: b}, {cross: [size, city], slope: true}]")
	var s inference.Summary
	if err := json.Unmarshal([]byte(p.ok("model", "summary", "out", "--json")), &s); err != nil {
		t.Fatal(err)
	}
	want := map[string]float64{"size": 3, "size×city=a": -1}
	for _, c := range s.Coefficients {
		if math.Abs(c.Estimate-want[c.Name]) > 1e-4 {
			t.Errorf("%+v", c)
		}
	}
	variance := (30*30 - 1) / 12.0 // of size
	stdError := math.Sqrt(240.0 / 236 * (1.0/180 + 1.0/60) * (1 + 64.5*64.5/variance))
	if c := s.Coefficients[2]; !near(c.StdError, stdError, 1e-4) {
		t.Errorf("%+v, want the standard error %v", c, stdError)
	}
}

func TestUnseenCategoryInPair(t *testing.T) {
	t.Parallel()
	p := slopePlace(t)
	p.ok("train", "slopes.yaml", "model.gam=true")
	p.write("new.csv", "size,city\n78,new\n")
	if x, _ := strconv.ParseFloat(strings.TrimSpace(p.ok("predict", "out", "new.csv")), 64); math.Abs(x-2.5*78) > 1 {
		t.Errorf("predicted %v, want %v", x, 2.5*78)
	}
}

// TestOverdispersion: the variance of each group is 2.5 or 7.5 times its mean.
func TestOverdispersion(t *testing.T) {
	t.Parallel()
	p := glmPlace(t)
	p.ok("train", "glm.yaml", "model.kind=poisson", "model.inference=true")
	text := p.ok("model", "summary", "out")
	if !strings.Contains(text, "5.61 times") || text != p.ok("model", "summary", "out", "--robust") {
		t.Error(text)
	}
	if plain := p.ok("model", "summary", "out", "--robust=false"); strings.Contains(plain, "robust std error") {
		t.Error(plain)
	}
}
