package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
)

// TestDigestIsBounded: a long job keeps the ends of its curve and its one failure, and its repeated events are folded.
func TestDigestIsBounded(t *testing.T) {
	var d Digest
	d.Add(artifact.Event{Kind: artifact.EventFailure, Message: "node 10.0.0.1:7700-a1b2 was lost"}, false)
	const epochs = 3001
	for i := 1; i <= epochs; i++ {
		d.Add(artifact.Event{Kind: artifact.EventEpoch, Epoch: &i, Metrics: artifact.MetricValues{"loss": float64(-i)}}, true)
		if i%10 == 0 {
			d.Add(artifact.Event{Kind: artifact.EventCheckpoint, Message: fmt.Sprint("checkpoint of round ", i)}, false)
			d.Add(artifact.Event{Kind: artifact.EventDecision, Message: strings.Repeat("x", i/10)}, false)
		}
	}
	points := d.Curves["loss"].Points
	if n := len(points); n < maxPoints/2 || n > maxPoints+1 || points[0] != [2]float64{1, -1} || points[n-1] != [2]float64{epochs, -epochs} {
		t.Errorf("the curve is %v", points)
	}
	folded := slices.IndexFunc(d.Groups, func(g *EventGroup) bool { return g.Count == epochs/10 && len(g.Latest) == maxLatest })
	if len(d.Groups) != maxGroups || d.Groups[0].Last().Kind != artifact.EventFailure || folded < 0 {
		t.Errorf("%d groups, the first is %+v, and the checkpoints are number %d", len(d.Groups), d.Groups[0], folded)
	}
}
