// Package inference has the coefficient table of a model that was trained with model.inference.
//
// The node that saves a model gives a FittedGLM to AddFiles, which converts it to the units of the data and adds
// inference.json and covariance.safetensors (docs/formats/model.md). parley model summary calls Read, and
// then Table.Summary. All values are plain data.
package inference

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/numeric/objective"
	"parley/internal/param"
)

// The files in a model's directory.
const (
	TableFile      = "inference.json"
	CovarianceFile = "covariance.safetensors"
)

// FittedGLM is a fitted generalized linear model, in the units of training (see package scaling).
type FittedGLM struct {
	Columns            []int     // the columns that have an estimate, ascending
	Estimates          []float64 // of the bias, and then of Columns
	Covariance, Robust []float64 // ordinary and sandwich covariance matrices of Estimates
	Rows               int64
	// Parameters is the number of Estimates, or the effective degrees of freedom under a penalty.
	Parameters                                              float64
	Deviance, NullDeviance, Dispersion, Likelihood, Pearson float64
	// Combination expresses a column that has no estimate as a linear combination of the bias and Columns. It returns a
	// coefficient for each element of Estimates.
	Combination func(column int) []float64
}

// Table is inference.json.
type Table struct {
	Format    int        `json:"format"`
	Estimates []Estimate `json:"coefficients"`
	Statistics
}

// Estimate is a coefficient, in the units of the data.
type Estimate struct {
	Name string `json:"name"`
	// Of is the expression that the coefficient multiplies, if that is not the column itself: log(density).
	Of             string  `json:"of,omitempty"`
	Estimate       float64 `json:"estimate"`
	StdError       float64 `json:"std_error"`
	RobustStdError float64 `json:"robust_std_error"`
}

// Statistics describe the fit as a whole.
type Statistics struct {
	Deviance     float64 `json:"deviance"`
	NullDeviance float64 `json:"null_deviance"`
	Dispersion   float64 `json:"dispersion"`
	// Overdispersion is Pearson's estimate for a Poisson model, if it is clearly above 1.
	Overdispersion float64 `json:"overdispersion,omitempty"`
	// AIC and Likelihood are nil for a perfect fit whose likelihood is infinite.
	AIC        *float64 `json:"aic"`
	Likelihood *float64 `json:"log_likelihood"`
	Rows       int64    `json:"rows"`
	Freedom    int64    `json:"residual_df"`
	L2         float64  `json:"l2"`
	// References are the reference levels. Omitted are other columns without a coefficient: they are constant,
	// or Parley has added them and they are collinear.
	References []string `json:"references"`
	Omitted    []string `json:"omitted"`
}

func finite(x float64) *float64 {
	if !linalg.FiniteScalar(x) {
		return nil
	}
	return &x
}

// AddFiles adds the table and the covariances to the files of a model. t is its transform, or nil. It changes f.
func AddFiles(files map[string][]byte, f *FittedGLM, j *job.Job, m artifact.ModelDescription, t *feature.Transform) (err error) {
	vocabulary := files[artifact.VocabularyFile]
	if vocabulary == nil {
		vocabulary = artifact.VocabularyOf(t)
	}
	names := columnNames(m.Model, vocabulary)
	units := t.Layout().Units(names)
	f.toData(m, units)
	n := len(f.Estimates)
	table := Table{Format: 1, Statistics: Statistics{Deviance: f.Deviance, NullDeviance: f.NullDeviance, Dispersion: f.Dispersion,
		AIC: finite(2 * (f.Parameters - f.Likelihood)), Likelihood: finite(f.Likelihood), Rows: f.Rows, Freedom: f.Rows - int64(n), L2: j.Model.L2}}
	for i, x := range f.Estimates {
		e := Estimate{Name: "bias", Estimate: x, StdError: math.Sqrt(max(0, f.Covariance[i*n+i])), RobustStdError: math.Sqrt(max(0, f.Robust[i*n+i]))}
		if i > 0 {
			e.Name = names[f.Columns[i-1]]
			if of := units[f.Columns[i-1]].Of; of != e.Name {
				e.Of = of
			}
		}
		table.Estimates = append(table.Estimates, e)
	}
	if loss := j.Model.RowLoss(); loss.FixedDispersion && loss.Labels == objective.Counts {
		table.Overdispersion = table.overdispersion(f.Pearson)
	}
	if j.Data.Offset != nil {
		names = names[:len(names)-1]
	}
	table.References, table.Omitted = leftOut(names, f.Columns, j.Run.Solver.Roles)
	if files[TableFile], err = json.MarshalIndent(table, "", "  "); err != nil {
		return param.Errorf(param.Invalid, "model.inference: the estimates are not finite: look for extreme values with parley data profile: %w", err)
	}
	files[CovarianceFile], err = f.encode()
	return err
}

// overdispersion returns Statistics.Overdispersion from Pearson's χ². With rare events that statistic is often large by
// chance, so the robust standard error of some coefficient must confirm it.
func (t *Table) overdispersion(pearson float64) float64 {
	freedom := float64(max(1, t.Freedom))
	dispersion := pearson / freedom
	confirmed := slices.ContainsFunc(t.Estimates, func(e Estimate) bool { return e.RobustStdError > 1.1*e.StdError })
	if confirmed && finite(dispersion) != nil && dispersion > max(1.25, 1+math.Sqrt(32/freedom)) { // 4 standard deviations
		return dispersion
	}
	return 0
}

func columnNames(m *artifact.Model, vocabulary []byte) []string {
	if vocabulary != nil {
		return strings.Split(strings.TrimSuffix(string(vocabulary), "\n"), "\n")
	}
	names := make([]string, m.Columns)
	for i := range names {
		names[i] = m.FeatureName(nil, int64(i))
	}
	return names
}

func leftOut(names []string, estimated []int, roles string) (references, omitted []string) {
	references, omitted = []string{}, []string{}
	for i, name := range names {
		switch {
		case len(estimated) > 0 && estimated[0] == i:
			estimated = estimated[1:]
		case roles[i] >= param.Baseline:
			references = append(references, name)
		default:
			omitted = append(omitted, name)
		}
	}
	return references, omitted
}

// toData converts the estimates and their covariances to the units of the raw data. It undoes the centering of columns
// in training, which does not rescale them in such a model, and the standardization of the features.
func (f *FittedGLM) toData(m artifact.ModelDescription, units []feature.ColumnUnit) {
	for at, column := range f.Columns {
		for _, term := range units[column].Terms {
			f.moveTerm(at+1, term)
			f.combine(0, 1, at+1, float64(term.Factor*m.Scaling.Of(term.Column).Center))
		}
	}
	for at, column := range f.Columns {
		u := units[column]
		f.combine(0, 1, at+1, -u.Center/u.Scale-m.Scaling.Of(uint32(column)).Center)
		f.combine(at+1, 1/u.Scale, 0, 0)
	}
	f.Estimates[0] += m.Scaling.Intercept() + m.LabelOffset
}

// moveTerm adds term.Factor times estimate from to the estimate of term.Column. If that column has no estimate, the
// amount is distributed over those of the columns that it is a linear combination of.
func (f *FittedGLM) moveTerm(from int, term feature.ColumnTerm) {
	if at, ok := slices.BinarySearch(f.Columns, int(term.Column)); ok {
		f.combine(at+1, 1, from, term.Factor)
		return
	}
	for to, x := range f.Combination(int(term.Column)) {
		if math.Abs(x) > 1e-9 { // the others are rounding errors
			f.combine(to, 1, from, float64(x*term.Factor))
		}
	}
}

// combine replaces estimate i by a times itself plus b times estimate j, and updates the covariances.
func (f *FittedGLM) combine(i int, a float64, j int, b float64) {
	n := len(f.Estimates)
	apply := func(x []float64, stride int) { x[i*stride] = float64(a*x[i*stride]) + float64(b*x[j*stride]) }
	apply(f.Estimates, 1)
	for _, c := range [][]float64{f.Covariance, f.Robust} {
		for k := range n {
			apply(c[k:], n)
		}
		for k := range n {
			apply(c[k*n:], 1)
		}
	}
}

func (f *FittedGLM) encode() ([]byte, error) {
	shape := []int64{int64(len(f.Estimates)), int64(len(f.Estimates))}
	out := bytes.NewBuffer(make([]byte, 0, 16*len(f.Covariance)+1024))
	w, err := artifact.NewWriter(out, []artifact.Tensor{{Name: "covariance", DType: artifact.Float64, Shape: shape}, {Name: "robust_covariance", DType: artifact.Float64, Shape: shape}})
	if err != nil {
		return nil, err
	}
	_, _ = w.Float64(f.Covariance), w.Float64(f.Robust) // Close returns their error
	_, err = w.Close()
	return out.Bytes(), err
}
