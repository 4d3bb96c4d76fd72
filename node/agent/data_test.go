package agent

import (
	"slices"
	"testing"

	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

func TestGroupUnits(t *testing.T) {
	for _, c := range []struct {
		train, test int
		want        []int
	}{{13, 0, []int{4, 4, 2, 1, 1, 1}}, {2, 5, []int{2, 1, 1, 1, 1, 1}}} {
		train := slices.Repeat([]*parleyv1.Unit{{Set: string(plan.SetTrain)}}, c.train)
		test := slices.Repeat([]*parleyv1.Unit{{Set: string(plan.SetTest)}}, c.test)
		var sizes []int
		for _, group := range groupUnits(append(train, test...), 4, 2) {
			sizes = append(sizes, len(group))
		}
		if !slices.Equal(sizes, c.want) {
			t.Errorf("%+v: groups of %v units", c, sizes)
		}
	}
}
