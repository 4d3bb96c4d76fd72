package lda

import "parley/internal/kind"

// Tail is a view of the parameters behind the last term, or of a contribution to them.
type Tail struct {
	Alpha  []float32 // the prior of a document's topics
	Totals []float32 // the tokens of each topic
	Eta    *float32  // the prior of a topic's terms
	// Progress is not saved. The constants below are its indices.
	Progress *[kind.TrainingState]float32
}

// Workers push these sums over their held-out documents. The servers keep HeldLoss and HeldTokens of the
// current pass.
const (
	HeldLoss = iota
	HeldTokens
	// AlphaUsed is how many tokens the prior explains, in place of the document's own counts. AlphaExpected
	// is how many it would explain if it had the right size.
	AlphaUsed
	AlphaExpected
	EtaUsed
	EtaExpected
	// Only the servers change these: the mean held-out loss of the previous pass, and the phase.
	PreviousLoss
	Phase
)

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

// Finish turns the parameters of the servers into those of a saved model. It smooths the counts with eta,
// and divides them by the sum of their topic.
func (m *Model) Finish(parameters []float32) {
	tail, counts := TailOf(parameters, m.topics), parameters[:len(parameters)-TailSize(m.topics)]
	sums, eta := make([]float64, m.topics), float64(*tail.Eta)
	for at := 0; at < len(counts); at += m.topics {
		for k, n := range counts[at : at+m.topics] {
			sums[k] += float64(n)
		}
	}
	for k, n := range sums {
		tail.Totals[k], sums[k] = float32(n), 1/(n+float64(float64(len(counts)/m.topics)*eta))
	}
	for at := 0; at < len(counts); at += m.topics {
		for k, by := range sums {
			counts[at+k] = float32((float64(counts[at+k]) + eta) * by)
		}
	}
	clear(tail.Progress[:])
}

// Unfinish is the inverse of Finish for some whole columns of a saved model, given its tail and the number
// of its terms.
func (m *Model) Unfinish(columns, tail []float32, terms int64) {
	t := TailOf(tail, m.topics)
	eta := float64(*t.Eta)
	for i, p := range columns {
		total := float64(t.Totals[i%m.topics]) + float64(float64(terms)*eta)
		columns[i] = float32(max(0, float64(float64(p)*total)-eta))
	}
}
