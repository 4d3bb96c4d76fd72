package boost

import (
	"encoding/json"
	"math/bits"

	"parley/internal/plan"
)

// setup is all that a job decides before its first tree. It is in the manifest, and is the first entry of the log.
// A resumed job makes it anew, and must get the same bytes. So a new field needs omitempty and a compat.RunBehavior.
type setup struct {
	Features []binning
	Bias     []float32 // the margins of the null model, by output
	Rows     int64
	Seed     uint64
	Warm     *warmStart `json:",omitempty"`

	// Long says that histograms have longBins. Unbiased says that Hessians are rounded to the nearest unit. A job of
	// 0.3.0 has neither, and keeps its arithmetic when it is resumed, since its log has sums in that format.
	Long, Unbiased bool `json:",omitempty"`

	Trees, Leaves, Depth, Bins        int
	Rate, RowFraction, ColumnFraction float64
	limits
	MaxValue float64 // of a leaf, before the learning rate

	// WeightUnit divides the weights of the rows, and GainUnit the gains in the saved model.
	WeightUnit, GainUnit float64
	// Spread is the unit of the residuals of the quantile loss, and 0 for other losses.
	Spread float64

	// A fit is a model that is trained beside the others. Folds has the fold that each validates on, and is not fitted to,
	// or 0 for none. The first fit is the one that is saved. Fold 1 keeps only FoldShare of its rows.
	Folds     []int
	FoldShare float64
	Stop      stopRule

	// A step has the trees of so many Outputs, and takes Rounds rounds. A round splits at most Width leaves of a tree.
	Outputs, Rounds, Width int
}

// setupOf returns the result of the Prepare hook, or nil before it.
func setupOf(train *plan.Manifest) (s *setup) {
	if json.Unmarshal(train.Prepared, &s) != nil {
		return nil
	}
	return s
}

func (s *setup) stepsPerIteration() int { return (len(s.Bias) + s.Outputs - 1) / s.Outputs }

func (s *setup) renewalRounds() int {
	if s.Spread > 0 {
		return 1
	}
	return 0
}

// layout packs features into one byte only while the histogram stays small beside the rows of a leaf.
func (s *setup) layout() *layout {
	return newLayout(s.Features, int(min(byteBins, s.Rows/int64(8*s.Leaves))))
}

const (
	// roundBytes bounds the histograms of a round, which may all be in one message.
	roundBytes = 48 << 20
	// The trees of several classes grow together while their rows and histograms are below these sizes. That saves
	// rounds on small data, and costs memory on large data.
	stepRows, stepBytes = 1 << 19, 16 << 20
)

// schedule divides an iteration into rounds. It reports false if a single histogram of each fit is too large.
func (s *setup) schedule() bool {
	nodeBytes := 8 * max(len(residualHistogram{})&^1, binWords(s.Long)*s.layout().size()) * len(s.Folds)
	s.Outputs = max(1, min(len(s.Bias), stepRows/(int(s.Rows)*len(s.Folds)), stepBytes/(nodeBytes*s.Leaves)))
	s.Width = min(s.Leaves, roundBytes/(nodeBytes*s.Outputs))
	if s.Width == 0 {
		return false
	}
	levels := bits.Len(uint(s.Leaves - 1))
	splits := min(s.Leaves-1, max(s.Depth, 2*levels+1))
	if s.Depth == levels {
		splits = levels
	}
	s.Rounds = 1 + max(splits, levels+s.Leaves/s.Width) + s.renewalRounds()
	return true
}
