package boost

import (
	"cmp"
	"encoding/json"
	"math/bits"
	"reflect"

	"parley/internal/job"
	"parley/internal/plan"
)

// setup holds everything that a job decides before its first tree. It is stored as JSON in the manifest, and is the
// first entry of the log. A resumed job goes on with the setup in its log, which another release may have chosen.
type setup struct {
	Features []binning
	Bias     []float32 // the initial margin of each output, which is that of the best constant model
	Rows     int64
	Seed     uint64
	Warm     *warmStart `json:",omitempty"`
	// Statistics is nil unless some features have statistics. These are the last of Features.
	Statistics *statisticsSetup `json:",omitempty"`

	// Long says that histograms consist of longBin.
	Long bool `json:",omitempty"`
	// RowBits is the precision of a row's derivatives in histograms: their mean size is 2^RowBits units. With 0, they
	// are as precise as the bins allow.
	RowBits int `json:",omitempty"`
	// Dealt says that the ranges take turns at the columns. In the checkpoints of release 0.5.0 and earlier, each has
	// the histograms of consecutive ones.
	Dealt bool `json:",omitempty"`

	Trees, Leaves, Depth, Bins        int
	Rate, RowFraction, ColumnFraction float64
	limits
	MaxValue float64 // the limit on a leaf's absolute value, before the learning rate is applied

	// Row weights are divided by WeightUnit, so that a typical row weighs 1. The gains in the saved model are divided
	// by GainUnit, so that they do not depend on the unit of the labels.
	WeightUnit, GainUnit float64
	// Spread is the scale of the labels, in which the quantile loss measures residuals. It is 0 for other losses.
	Spread float64
	// A custom loss is trained divided by LossUnit, which is 0 for others. LineSearch says that it is flat (linesearch.go).
	LossUnit   float64 `json:",omitempty"`
	LineSearch bool    `json:",omitempty"`

	// Several models, called fits, are trained side by side, and the first is saved. Folds[i] is the validation fold
	// that fit i holds out, or 0 if it trains on all rows. Fold 1 is shrunk to the fraction FoldShare of its rows.
	Folds     []int
	FoldShare float64
	Stop      stopRule
	// Timeline is nil unless the last fit validates on the latest rows, although the job has no data.split.
	Timeline *timeline `json:",omitempty"`
	// Level is how early stopping sees past the level of the validation rows (level.go).
	Level levelRule `json:",omitempty"`
	// Reused is the earlier search that has chosen Trees, or nil.
	Reused *job.Searched `json:",omitempty"`

	// A step grows the trees of Outputs outputs (classes) together, and takes Rounds rounds. A round splits at most
	// Width leaves of each tree.
	Outputs, Rounds, Width int
}

// setupOf returns the setup that Hooks.Prepare stored in the manifest, or nil if it has not run yet.
func setupOf(train *plan.Manifest) (s *setup) {
	if json.Unmarshal(train.Prepared, &s) != nil {
		return nil
	}
	return s
}

// continues reports whether a job with this setup can go on with the setup in a log. They may differ only where
// releases choose differently and the loaded rows do not depend on it: in the format and precision of the bins, in the
// schedule that follows from their size, in the columns of each range, and in one rule of early stopping.
func (s setup) continues(logged *setup) bool {
	s.Long, s.Outputs, s.Rounds, s.Width = logged.Long, logged.Outputs, logged.Rounds, logged.Width
	s.Stop.RowShare = logged.Stop.RowShare
	s.Dealt = logged.Dealt
	s.RowBits = logged.RowBits
	return reflect.DeepEqual(&s, logged)
}

// confinesTrees reports whether random rows choose further trees, which apply only to the training period.
func (s *setup) confinesTrees() bool { return s.Timeline != nil && !s.Timeline.OnlyLater }

// firstStatistic returns the number of the model's features, which is the index in s.Features of the first statistic.
func (s *setup) firstStatistic() int {
	if s.Statistics == nil {
		return len(s.Features)
	}
	return len(s.Features) - len(s.Statistics.Features)*s.width()
}

// width returns the number of statistics that a feature can have: a count, and a mean for each output.
func (s *setup) width() int { return 1 + len(s.Bias) }

// rawUnit converts sums of weighted losses or Hessians to the units of the job.
func (s *setup) rawUnit() float64 { return s.WeightUnit * cmp.Or(s.LossUnit, 1) }

func (s *setup) stepsPerIteration() int { return (len(s.Bias) + s.Outputs - 1) / s.Outputs }

// renewalRounds returns the number of extra rounds in which a step recomputes its leaf values: 1 for the quantile loss
// and for a line search, and otherwise 0.
func (s *setup) renewalRounds() int {
	if s.Spread > 0 || s.LineSearch {
		return 1
	}
	return 0
}

// layout packs several features into one byte only while their joint histogram has at most one bin for every 8 rows of
// an average leaf. Packing saves work for each row, but adds bins that every node must clear, send and sum.
func (s *setup) layout() *layout {
	return newLayout(s.Features, int(min(byteBins, s.Rows/int64(8*s.Leaves))))
}

const (
	// roundBytes limits the total size of a round's histograms, since they may all travel in one message.
	roundBytes = 48 << 20
	// The trees of several classes grow in the same step as long as rows × trees stays within stepRows, and their
	// histograms within stepBytes. That saves rounds on small data, but would cost too much memory on large data.
	stepRows, stepBytes = 1 << 19, 16 << 20
)

// schedule sets Outputs, Width and Rounds. It returns false if even one histogram per fit would exceed roundBytes.
func (s *setup) schedule() bool {
	nodeBytes := 8 * max(len(residualHistogram{})&^1, binWords(s.Long)*s.layout().size()) * len(s.Folds)
	s.Outputs = max(1, min(len(s.Bias), stepRows/(int(s.Rows)*len(s.Folds)), stepBytes/(nodeBytes*s.Leaves)))
	s.Width = min(s.Leaves, roundBytes/(nodeBytes*s.Outputs))
	if s.Width == 0 {
		return false
	}
	// A balanced tree needs one round of splits for each of its levels. Best-first trees are unbalanced, so they get
	// about twice as many, unless Depth allows only the balanced tree. A small Width may call for more rounds still.
	// The 1 in Rounds is the totaling round.
	levels := bits.Len(uint(s.Leaves - 1))
	splits := min(s.Leaves-1, max(s.Depth, 2*levels+1))
	if s.Depth == levels {
		splits = levels
	}
	least := levels + s.Leaves/s.Width
	if s.Statistics != nil { // the first tree loses a round to the tallies
		least++
	}
	s.Rounds = 1 + max(splits, least) + s.renewalRounds()
	return true
}
