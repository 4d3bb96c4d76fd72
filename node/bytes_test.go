package node

import (
	"math/rand/v2"
	"testing"
)

// A trainer sends one sum for each aligned team of its workers, so the most even shares would cost six trainers more than
// twice the bytes of eight.
func TestNoClusterMovesMoreThanTheNextPowerOfTwo(t *testing.T) {
	skipIfShort(t)
	path := plantedDocuments(t, 4000, 30, 1, func(g *rand.Rand) int { return g.IntN(40) })
	hashes := map[string]bool{}
	moved := func(trainers int) int64 {
		r := embedded(t, 1, trainers, path, "model={kind: lsi, topics: 4}", "run={workers: 64, ranges: 1}")
		hashes[r.ModelSHA256] = true
		return r.Bytes.Pushed + r.Bytes.Pulled
	}
	for power, smaller := range map[int][]int{4: {3}, 8: {5, 6}, 16: {12}} {
		most := moved(power)
		for _, trainers := range smaller {
			if got := moved(trainers); got > most+most/20 { // a few workers may push alone while a job starts
				t.Errorf("%d trainers move %d bytes, and %d move %d", trainers, got, power, most)
			}
		}
	}
	if len(hashes) != 1 {
		t.Errorf("there are %d different models", len(hashes))
	}
}
