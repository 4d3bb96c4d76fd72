package main

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseSlow(t *testing.T) {
	for _, c := range []struct {
		faults []string
		named  bool
		want   map[string]float64
	}{
		{nil, true, map[string]float64{}},
		{[]string{"slow=3x"}, false, map[string]float64{"": 3}},
		{[]string{"slow=trainer-0:1.5x", "slow=trainer-1:1x"}, true, map[string]float64{"trainer-0": 1.5, "trainer-1": 1}},
	} {
		if got, err := parseSlow(c.faults, c.named); err != nil || !cmp.Equal(got, c.want) {
			t.Errorf("%q: %v, %v", c.faults, got, err)
		}
	}
	for _, c := range []struct {
		fault string
		named bool
	}{{"", false}, {"slow", false}, {"slow=", false}, {"slow=3", false}, {"slow=0.5x", false}, {"slow=NaNx", false}, {"slow=1001x", false},
		{"slow=a:3x", false}, {"slow=3x", true}, {"fast=3x", false}, {"slow=a:b:3x", true}} {
		if got, err := parseSlow([]string{c.fault}, c.named); err == nil {
			t.Errorf("%q: %v", c.fault, got)
		}
	}
	if _, err := parseSlow([]string{"slow=2x", "slow=3x"}, false); err == nil {
		t.Error("two factors of one node were taken")
	}
}
