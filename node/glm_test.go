package node

import (
	"testing"

	"parley/internal/artifact"
)

// TestInferenceSameHash: irls gives one model on any cluster. experiments/glm also kills nodes.
func TestInferenceSameHash(t *testing.T) {
	skipIfShort(t)
	path := writeRows(t, "1 1:1\n3 1:2 2:1\n2 2:3\n900 1:5 2:1\n4 1:1 2:1\n0.01 2:7\n")
	of := []string{"model={kind: gamma, inference: true}", "run={workers: 3}"}
	first := embedded(t, 1, 1, path, of...)
	check := func(t *testing.T, r *artifact.Report) {
		t.Helper()
		if r.ModelSHA256 != first.ModelSHA256 || r.Epochs != first.Epochs {
			t.Errorf("another model, or %d passes, not %d", r.Epochs, first.Epochs)
		}
	}
	check(t, embedded(t, 2, 3, path, append(of, "run.replicas=2")...))
}
