package models

import (
	"testing"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/method/lda"
	"parley/method/neural"
	"parley/method/neural/mlp"
	"parley/trainer"
)

// TestEveryKind: each kind has a model for each of its losses, which can do what the
// table says of it.
func TestEveryKind(t *testing.T) {
	for _, name := range kind.Names(kind.All) {
		k := kind.Of(name)
		if k.Recommends { // it predicts no rows, and predict/recommend opens it
			continue
		}
		if k.RunsCode { // the user's program computes it, through method/custom
			continue
		}
		losses := k.Losses
		if len(losses) == 0 {
			losses = []string{""}
		}
		for _, loss := range losses {
			outputs := 1
			if k.Loss(loss).Labels == objective.Classes {
				outputs = 3
			}
			m, err := New(Settings{Model: job.Model{Kind: name, Loss: job.Loss(loss), FMOptions: job.FMOptions{Rank: 2}, Topics: 2, NetworkOptions: job.NetworkOptions{Activation: "relu"}}, Layers: []int{5, 4, outputs}, Labels: []float32{0, 1, 2}})
			if err != nil {
				t.Errorf("%s, %s: %v", name, loss, err)
				continue
			}
			if network, ok := m.(*neural.Model); ok {
				m = mlp.New(network)
			}
			if _, ok := m.(*lda.Model); ok {
				m = lda.NewLearner(&job.Job{Model: job.Model{Topics: 2}}, 1, 1, 1)
			}
			_, learns := m.(trainer.Learner)
			_, curved := m.(trainer.HessianMultiplier)
			_, predicts := m.(Predictor)
			_, classifies := m.(Classifier)
			_, transforms := m.(Transformer)
			if learns == k.MethodFor("").FullBatch() || k.IsConvex() && !curved || transforms == (predicts || classifies) || outputs > 1 && !classifies {
				t.Errorf("%s, %s: it learns %v, has curves %v, predicts %v, classifies %v, transforms %v", name, loss, learns, curved, predicts, classifies, transforms)
			}
		}
	}
	if _, err := New(Settings{Model: job.Model{Kind: "none"}}); param.KindOf(err) != param.Invalid {
		t.Error(err)
	}
}
