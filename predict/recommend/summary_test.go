package recommend

import (
	"slices"
	"strconv"
	"testing"

	"parley/internal/feature"
	"parley/internal/rows/dictionary"
	"parley/method/als"
)

func TestNeighboursHaveEnoughUsers(t *testing.T) {
	users := new(dictionary.Dictionary)
	for i := range 200 {
		users.Add(strconv.AppendInt(nil, int64(i), 10))
	}
	m := &Model{Events: &feature.Events{Users: users.Freeze()}, saved: &als.Model{Popularity: []float32{0.5, 0.005, 0.025}}}
	if got := m.wellKnown(); !slices.Equal(got, []uint32{0, 2}) {
		t.Errorf("of items with 100, 1 and 5 users, %v are shown", got)
	}
}
