package objective

import (
	"math"
	"strings"
	"testing"

	_ "parley/internal/numeric/expression/symbolic"
)

func nullRows(labels ...float32) (rows []NullRow) {
	for _, label := range labels {
		rows = append(rows, NullRow{Label: label, Weight: 1})
	}
	return rows
}

func TestNullModelsOfFormulas(t *testing.T) {
	for _, c := range []struct {
		Formula
		rows           []NullRow
		margin, excess float64
		flat           bool
	}{
		{Formula{"7 + pow(prediction - label, 2)", "identity"}, nullRows(1, 5), 3, 4, false},
		{Formula{"pow(prediction - label, 2)", "identity"}, []NullRow{{1, 3, 1}, {6, 1, 2}}, 1, 3, false},
		{Formula{"pow(prediction - 2*label, 2) - 9", "identity"}, nullRows(1, 5), 6, 16, true},
		{Formula{"abs(prediction - label)", "identity"}, nullRows(1e-12, 2e-12, 4e-12), 2e-12, 1e-12, true},
		{Formula{"max(3*(label - prediction), prediction - label)", "identity"}, nullRows(1e12, 3e12, 5e12), 5e12, 2e12, true},
		{Formula{"1 - exp(-pow(prediction - label, 2))", "identity"}, nullRows(500, 500, 500, 1e7), 500, 0.25, true},
		{Formula{"prediction - label*margin", "log"}, nullRows(0, 8), math.Log(4), 4 * math.Ln2, false},
		{Formula{"-3*label*log(prediction) - (1 - label)*log(1 - prediction)", "logit"}, nullRows(0, 1), math.Log(3), math.Log(256./27) / 2, false},
	} {
		fit, err := c.FitNull(c.rows, 0)
		if err != nil || math.Abs(fit.Margin/c.margin-1) > 1e-4 || math.Abs(fit.Excess/(1-fit.Outliers)/c.excess-1) > 1e-3 || fit.Flat != c.flat {
			t.Errorf("%v: got %+v, %v", c, fit, err)
		}
	}
}

func TestFormulasWithoutNullModel(t *testing.T) {
	for f, want := range map[Formula]string{
		{"prediction - label", "identity"}:                 "diverges",
		{"-pow(prediction - label, 2)", "identity"}:        "diverges",
		{"exp(prediction - label)", "identity"}:            "diverges",
		{"log(prediction + label)", "identity"}:            "diverges",
		{"label/prediction", "log"}:                        "diverges",
		{"-label*log(prediction)", "logit"}:                "diverges",
		{"prediction - label*log(prediction)", "identity"}: "set model.loss.link",
		{"pow(margin - log(label), 2)", "log"}:             "NaN or infinite for a row with the label 0",
	} {
		if fit, err := f.FitNull(nullRows(1, 0, 1), 0.5); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %+v, %v", f, fit, err)
		}
	}
}

func TestFormulasHaveUsableDerivatives(t *testing.T) {
	for _, text := range []string{"pow(abs(margin - label), 1.5)", "sqrt(pow(margin - label, 2))", "log(1 + pow(margin - label, 2))",
		"pow(max(margin - label, 0), 1.5) + abs(margin - label)", "abs(margin - label)/(1 + abs(margin - label))"} {
		f := newCustom(&Formula{text, "identity"}, Settings{})
		margins, labels := []float64{-3, 1, 4}, []float32{1, 1, 1}
		gradients, losses, hessians := []float64{-3, 1, 4}, make([]float64, 3), make([]float64, 3)
		DeriveAll(f, losses, gradients, hessians, labels)
		for i, margin := range margins {
			_, alone := f.Gradient(margin, 1)
			step := alone / (hessians[i] + 1e-300) / (margin - 1 + 1e-3) // as a share of the way to the label
			if !(math.Abs(alone-gradients[i]) < 1e-6 && step >= 0 && step < 3) {
				t.Errorf("%s at %v: the gradients are %v and %v, and the Hessian is %v", text, margin, alone, gradients[i], hessians[i])
			}
		}
	}
}

func TestUndefinedBaselineIsLeftOut(t *testing.T) {
	null := &NullFit{Spread: 1, Curvature: 1, RowBaseline: true}
	f := newCustom(&Formula{"prediction - label*log(prediction)", "identity"}, Settings{Units: Units{Null: null}})
	if loss, gradient := f.Gradient(3, 0); loss != 3 || gradient != 1 {
		t.Errorf("the loss is %v, and its gradient %v", loss, gradient)
	}
}

func TestSplineIsTheIntegralOfItsGradient(t *testing.T) {
	const step = 1. / 256
	f := newCustom(&Formula{"max(3*(label - margin), margin - label)", "identity"}, Settings{}).smoothed(Smoothing{Width: 0.25})
	integral := 3 * 1.3
	for margin := -1.0; margin < 1; margin += step {
		if loss, _ := f.Gradient(margin, 0.3); math.Abs(loss-integral) > 1e-6 {
			t.Fatalf("the loss at %v is %v, want %v", margin, loss, integral)
		}
		_, gradient := f.Gradient(margin+step/2, 0.3)
		integral += step * gradient
	}
}

func TestLeastSquaresFormulas(t *testing.T) {
	for text, want := range map[string]bool{"pow(label - prediction, 2)/2": true, "3*(margin - label)*(margin - label)": true,
		"pow(margin - label, 4)": false, "pow(margin - 2*label, 2)": false, "label*pow(margin - label, 2)": false} {
		if got := Of(Formula{text, "identity"}.String()).New(Settings{}).IsBounded(); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
