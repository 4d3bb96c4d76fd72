package lda

import (
	"slices"

	"parley/internal/job/kind"
	"parley/trainer"
)

// Tail is a view of the parameters that follow the last term's, or of a contribution to them.
type Tail struct {
	Alpha  []float32 // the Dirichlet prior of a document's topic proportions
	Totals []float32 // the number of tokens in each topic
	Eta    *float32  // the Dirichlet prior of a topic's term probabilities
	// Progress is the state of training, indexed by the constants below. It is zero in a saved model.
	Progress *[kind.TrainingState]float32
}

// These index Tail.Progress. Workers push the first six as sums over their held-out documents. The servers accumulate
// HeldLoss and HeldTokens over the current pass.
const (
	HeldLoss = iota
	HeldTokens
	// AlphaUsed is the number of held-out tokens that the prior alpha explains, rather than the document's own counts.
	// AlphaExpected is the number that it would explain if it had the right size, so their ratio is an EM update.
	// EtaUsed and EtaExpected are the same for eta.
	AlphaUsed
	AlphaExpected
	EtaUsed
	EtaExpected
	// Only the servers change these: the mean held-out loss of the previous pass, and the phase.
	PreviousLoss
	Phase
)

// PassTokens indexes the held-out tokens of a whole pass in the servers' Progress, or 0 during the first pass. It
// shares its place with a statistic that only contributions have.
const PassTokens = AlphaUsed

// The values of Progress[Phase].
const (
	Converging = iota
	LastPass
	Done
)

// TailSize returns the number of parameters of a Tail.
func TailSize(topics int) int { return 2*topics + 1 + kind.TrainingState }

// TailOf returns the Tail at the end of some parameters.
func TailOf(parameters []float32, topics int) Tail {
	t := parameters[len(parameters)-TailSize(topics):]
	return Tail{Alpha: t[:topics], Totals: t[topics : 2*topics], Eta: &t[2*topics], Progress: (*[kind.TrainingState]float32)(t[2*topics+1:])}
}

// Finish implements trainer.Finisher. It converts the servers' counts to the probabilities of a saved model: it adds eta
// to each count, and normalizes each topic to sum to 1.
func (m *Model) Finish(tail []float32, scan trainer.ColumnScan) (convert func(uint32, []float32), err error) {
	sums, terms := make([]float64, m.topics), 0
	err = scan(func(counts []float32) {
		for term := range slices.Chunk(counts, m.topics) {
			for k, n := range term {
				sums[k] += float64(n)
			}
			terms++
		}
	})
	if err != nil {
		return nil, err
	}
	t := TailOf(tail, m.topics)
	scales, eta := make([]float64, m.topics), float64(*t.Eta)
	for k, n := range sums {
		t.Totals[k], scales[k] = float32(n), 1/(n+float64(float64(terms)*eta))
	}
	clear(t.Progress[:])
	return func(_ uint32, counts []float32) {
		for term := range slices.Chunk(counts, m.topics) {
			for k, by := range scales {
				term[k] = float32((float64(term[k]) + eta) * by)
			}
		}
	}, nil
}

// Unfinish is the inverse of Finish, for the parameters of some whole terms of a saved model. It needs the model's tail
// and its total number of terms.
func (m *Model) Unfinish(columns, tail []float32, terms int64) {
	t := TailOf(tail, m.topics)
	eta := float64(*t.Eta)
	for i, p := range columns {
		total := float64(t.Totals[i%m.topics]) + float64(float64(terms)*eta)
		columns[i] = float32(max(0, float64(float64(p)*total)-eta))
	}
}
