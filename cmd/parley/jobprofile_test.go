package main

import (
	"strings"
	"testing"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/testing/fieldtest"
)

// TestTimingArrives: parley job profile has all that a coordinator tells of a job's time.
func TestTimingArrives(t *testing.T) {
	timing := fieldtest.Filled[coordinator.Timing]()
	fieldtest.Copy{
		Renamed: map[string]string{"Workers.Spent": "Workers.Seconds", "Workers.Spent.Rounds": "Workers.Rounds"},
		Other:   map[string]string{"Job": "the command", "Straggler": "Timing.Straggler"},
	}.Check(t, timing, profileOf("a", *timing))
}

// TestPrintUtilization has a node that this release has measured, and one of an earlier release.
func TestPrintUtilization(t *testing.T) {
	shares := &artifact.TimeShares{Computing: 0.5, Transferring: 0.3, Waiting: 0.2}
	u := &artifact.Utilization{
		ByNode:      []artifact.NodeUse{{Node: "a", Cores: 2, Busy: 0.5, TimeShares: shares}, {Node: "b", Cores: 1, Busy: 1}},
		BusiestLink: &artifact.LinkUse{Node: "a", Direction: "sent", Bytes: 3e7, Ratio: 1.5, PeakRate: 2e6}}
	var out strings.Builder
	if err := printUtilization(&out, u); err != nil {
		t.Fatal(err)
	}
	const want = "NODE CORES BUSY COMPUTING TRANSFERRING WAITING a 2 50% 50% 30% 20% b 1 100% - - - " +
		"busiest link: node a sent 30.0 MB, 1.5 times the mean, at up to 2.0 MB/s"
	if !strings.HasSuffix(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("printed\n%s", &out)
	}
}
