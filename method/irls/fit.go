package irls

import (
	"sync"

	"parley/internal/artifact/inference"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Fit returns the estimates and their covariance, from the result of the range. The error is param.Invalid.
func (m *Method) Fit(result []float64) (*inference.FittedGLM, error) {
	s := m.newSolver()
	if err := s.Memory().Decode(linalg.AppendWords(nil, result)); err != nil {
		return nil, param.Errorf(param.Invalid, "model.inference: the result of the server: %w", err)
	}
	if s.task != converged {
		return nil, param.Errorf(param.Invalid, "model.inference: the estimates have not converged within run.epochs, so standard errors would be wrong: raise run.epochs, or leave it out")
	}
	parameters, t := s.parameters(), s.totals
	n := len(parameters)
	if !m.fixedDispersion && t.rows <= float64(n) {
		return nil, param.Errorf(param.Invalid, "model.inference: %.0f rows leave no degrees of freedom to estimate the dispersion of %d coefficients: add rows, or use fewer features",
			t.rows, n)
	}
	f := &inference.FittedGLM{Columns: parameters[1:], Rows: int64(t.rows), Deviance: 2 * t.loss, NullDeviance: 2 * t.nullLoss,
		Dispersion: s.estimateDispersion(n), Likelihood: t.likelihood, Parameters: float64(n),
		Pearson: t.pearson, Combination: s.combination(parameters)}
	if m.normal { // add the terms that depend on the variance, at its maximum likelihood estimate
		f.Likelihood -= float64(t.rows / 2 * (linalg.LogTwoPi + 1 + linalg.Log(f.Deviance/t.rows)))
	}
	f.Estimates = buffer.Map(parameters, func(i int) float64 { return s.accepted[i] })
	return f, s.covariances(f, parameters)
}

// combination returns the function for inference.FittedGLM.Combination, which regresses a column on the columns of
// the estimated parameters.
func (s *solver) combination(parameters []int) func(column int) []float64 {
	factor := sync.OnceValue(func() linalg.Triangle {
		t := s.matrices[hessian].pick(parameters)
		t.Factor(singularShare)
		return t
	})
	return func(column int) []float64 {
		x := buffer.Map(parameters, func(i int) float64 { return s.matrices[hessian].at(i, column) })
		factor().Forward(x)
		factor().Backward(x)
		return x
	}
}

// covariances sets the model-based and the robust (sandwich) covariance. The bread of the sandwich is the observed
// Hessian rather than the Fisher information, since that is valid even if the assumed distribution is wrong.
func (s *solver) covariances(f *inference.FittedGLM, parameters []int) error {
	n := len(parameters)
	invert := func(matrix task) ([]float64, error) {
		factor, dependent := s.factorize(matrix, parameters)
		if dependent != nil {
			return nil, param.Errorf(param.Invalid, "model.inference: the information matrix is singular at the estimates: remove nearly collinear features, or raise model.l2")
		}
		return factor.Inverse(), nil
	}
	inverse, err := invert(hessian)
	if err != nil {
		return err
	}
	f.Robust = linalg.Sandwich(inverse, linalg.Symmetric(n, func(i, j int) float64 { return s.matrices[scores].at(parameters[i], parameters[j]) }), n)
	if !s.canonical {
		if inverse, err = invert(information); err != nil {
			return err
		}
	}
	for i := 1; i < n; i++ {
		f.Parameters -= float64(s.penalty(s.totals) * inverse[i*n+i])
	}
	for i := range inverse {
		inverse[i] *= f.Dispersion
	}
	f.Covariance = inverse
	return nil
}
