package upload

import (
	"fmt"
	"testing"

	parleyv1 "parley/proto/parley/v1"
)

func TestEachServerReceivesTheCopiesOfOneOther(t *testing.T) {
	nodes := []*parleyv1.NodeReport{{Node: "n2a", Roles: []string{"trainer"}}}
	for _, i := range []int{3, 0, 6, 1, 5, 2, 7, 4} {
		nodes = append(nodes, &parleyv1.NodeReport{Node: fmt.Sprint("n", i), Roles: []string{server}})
	}
	for i := range 8 {
		s := &Checkpoints{client: &Client{Own: &Service{Node: fmt.Sprint("n", i)}}}
		order := s.byPreference(nodes, fmt.Sprint("part-", i))
		if order[0].Node != fmt.Sprint("n", i) || order[1].Node != fmt.Sprint("n", (i+1)%8) || order[8].Node != "n2a" {
			t.Errorf("server %d prefers %v", i, order)
		}
	}
}
