package drift

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestChangeOfUnit(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	type source func() float64
	normal := func(mean, deviation float64) source {
		return func() float64 { return mean + deviation*r.NormFloat64() }
	}
	amounts := func(factor float64) source { return func() float64 { return factor * math.Exp(r.NormFloat64()) } }
	integers := func(first, n int) source { return func() float64 { return float64(first + r.IntN(n)) } }
	mixed := func(share float64, some, others source) source {
		return func() float64 {
			if r.Float64() < share {
				return some()
			}
			return others()
		}
	}
	draw := func(s source, n int) (all []float64) {
		for range n {
			all = append(all, s())
		}
		return all
	}
	zero := integers(0, 1)
	for _, c := range []struct {
		name     string
		was, now source
		rows     int
		changed  bool
	}{
		{"meters", normal(40, 8), normal(40000, 8000), 30, true},
		{"thousands around 0", normal(0, 1), normal(0, 0.001), 30, true},
		{"meters in a fifth of the rows", normal(40, 8), mixed(0.2, normal(40000, 8000), normal(40, 8)), 500, true},
		{"kilometers for miles", amounts(1), amounts(1.609), 2000, true},
		{"kilograms for pounds", normal(160, 30), normal(72.6, 13.6), 2000, true},
		{"tenths", amounts(1), amounts(10), 300, true},
		{"kelvins", normal(10, 8), normal(283, 8), 30, true},
		{"degrees Fahrenheit", normal(15, 8), normal(59, 14.4), 2000, true},
		{"degrees Celsius", normal(59, 14.4), normal(15, 8), 2000, true},
		{"a code for missing values", normal(40, 8), integers(-999, 1), 30, true},
		{"a default value", normal(40, 8), integers(1, 1), 30, true},
		{"zeros", normal(40, 8), zero, 30, true},
		{"the same", amounts(1), amounts(1), 2000, false},
		{"inflation", amounts(1), amounts(1.2), 2000, false},
		{"a warm day", normal(10, 4), normal(22, 2), 2000, false},
		{"autumn", normal(20, 4), normal(12.5, 2.5), 2000, false},
		{"a calm day", amounts(10), normal(1.5, 0.3), 2000, false},
		{"a rainy day", mixed(0.15, amounts(0.1), zero), amounts(10), 2000, false},
		{"a dry day", mixed(0.6, amounts(1), zero), zero, 2000, false},
		{"the next month", integers(1, 1), integers(2, 1), 2000, false},
		{"the next year", integers(338, 28), integers(1, 1), 2000, false},
		{"a few rows", normal(40, 8), normal(40000, 8000), 5, false},
	} {
		column := numberColumn(slices.Sorted(slices.Values(draw(c.was, 5000))), 0)
		column.Type = "number"
		earlier := draw(c.was, 500)
		switch c.name {
		case "the next year": // each file has one day
			earlier = draw(integers(365, 1), 500)
		case "autumn":
			earlier = draw(normal(16, 2), 500)
		}
		if got := column.ChangeOfUnit(draw(c.now, c.rows), earlier); (got != "") != c.changed {
			t.Errorf("%s: got %q", c.name, got)
		}
	}
}

func TestWindyMonthIsNoOtherUnit(t *testing.T) {
	was := deciles{0.89, 1.79, 2.68, 4.02, 6.26, 11.2, 21, 42, 97}
	now := deciles{1.79, 3.13, 4.47, 6.7, 10, 18.3, 33, 66, 147}
	if isRescaled(&was, &now) {
		t.Error("the wind has another unit")
	}
}

func TestChangeOfLabels(t *testing.T) {
	classes := func(rows, positive int) []float64 {
		return append(make([]float64, rows-positive), slices.Repeat([]float64{1}, positive)...)
	}
	amounts := func(factor float64) (all []float64) {
		for i := range 300 {
			all = append(all, factor*float64(i))
		}
		return all
	}
	for _, c := range []struct {
		name              string
		earlier, now      []float64
		isNumber, changed bool
	}{
		{"labels that have not arrived", classes(1000, 100), classes(1000, 0), false, true},
		{"only positive labels", classes(1000, 100), classes(50, 50), false, true},
		{"zeros for amounts", amounts(1), amounts(0), true, true},
		{"cents", amounts(1), amounts(100), true, true},
		{"thousands", amounts(1000), amounts(1), true, true},
		{"another currency", amounts(1), amounts(7), true, true},
		{"debits", amounts(1), amounts(-1), true, true},
		{"a day without fraud", classes(10000, 20), classes(1000, 0), false, false},
		{"a share that rests on few rows", classes(40, 2), classes(10000, 0), false, false},
		{"a file for each class", classes(1000, 0), classes(1000, 1000), false, false},
		{"a calm day", classes(1000, 500), classes(1000, 1), false, false},
		{"a sale", amounts(1), amounts(3), true, false},
		{"losses after profits", amounts(1), amounts(-0.2), true, false},
		{"other classes", amounts(1), amounts(100), false, false},
		{"no earlier file", nil, classes(1000, 0), false, false},
	} {
		if got := ChangeOfLabels(c.now, c.earlier, c.isNumber); (got != "") != c.changed {
			t.Errorf("%s: got %q", c.name, got)
		}
	}
}
