// Package inference has the coefficient table of a model that was trained with model.inference.
//
// The node that saves a model gives a Fit to AddFiles, which converts it to the units of the data and adds
// inference.json and covariance.safetensors (docs/formats/model.md). parley model summary calls Read, and
// then Table.Summary. All values are plain data.
package inference

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
)

// The files in a model's directory.
const (
	TableFile      = "inference.json"
	CovarianceFile = "covariance.safetensors"
)

// Fit is a fitted generalized linear model, in the units of training (see package scaling).
type Fit struct {
	Columns            []int     // that are estimated, ascending
	Estimates          []float64 // of the bias, and then of Columns
	Covariance, Robust []float64 // of Estimates, square
	Rows               int64
	// Parameters is the number of Estimates, or the effective degrees of freedom under a penalty.
	Parameters                                     float64
	Deviance, NullDeviance, Dispersion, Likelihood float64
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
func AddFiles(files map[string][]byte, f *Fit, j *job.Job, m artifact.ModelDescription, t *feature.Transform) (err error) {
	f.toData(m, t)
	names := columnNames(m.Model, files[artifact.VocabularyFile])
	n := len(f.Estimates)
	table := Table{Format: 1, Statistics: Statistics{Deviance: f.Deviance, NullDeviance: f.NullDeviance, Dispersion: f.Dispersion,
		AIC: finite(2 * (f.Parameters - f.Likelihood)), Likelihood: finite(f.Likelihood), Rows: f.Rows, Freedom: f.Rows - int64(n), L2: j.Model.L2}}
	for i, x := range f.Estimates {
		e := Estimate{Name: "bias", Estimate: x, StdError: math.Sqrt(max(0, f.Covariance[i*n+i])), RobustStdError: math.Sqrt(max(0, f.Robust[i*n+i]))}
		if i > 0 {
			e.Name = names[f.Columns[i-1]]
			e.Of = expression(e.Name, t.Unit(uint32(f.Columns[i-1])))
		}
		table.Estimates = append(table.Estimates, e)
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

// expression returns Estimate.Of.
func expression(name string, u feature.ColumnUnit) string {
	if len(u.Steps) == 0 {
		return ""
	}
	if u.Factor != 1 {
		name = strconv.FormatFloat(u.Factor, 'g', -1, 64) + "·" + name
	}
	for _, step := range u.Steps {
		name = fmt.Sprintf("%s(%s)", step, name)
	}
	return name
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

// toData undoes the centering of training, which has no scales, and the standardization of the features.
func (f *Fit) toData(m artifact.ModelDescription, t *feature.Transform) {
	s, n := m.Scaling, len(f.Estimates)
	// The coefficient of column i is factors[i] times its estimate, and the bias is a combination of all.
	factors, bias := make([]float64, n), make([]float64, n)
	bias[0] = 1
	for at, column := range f.Columns {
		u := t.Unit(uint32(column))
		factors[at+1], bias[at+1] = 1/u.Scale, -u.Center/u.Scale-s.Of(uint32(column)).Center
	}
	f.Estimates[0] = linalg.Dot(bias, f.Estimates) + s.Intercept() + m.LabelOffset
	for i := 1; i < n; i++ {
		f.Estimates[i] *= factors[i]
	}
	convert(f.Covariance, factors, bias)
	convert(f.Robust, factors, bias)
}

// convert applies the linear map of toData to a covariance matrix.
func convert(c, factors, bias []float64) {
	n := len(bias)
	with := make([]float64, n) // the covariance of each estimate with the new bias
	for i := range with {
		with[i] = linalg.Dot(c[i*n:][:n], bias)
	}
	c[0] = linalg.Dot(with, bias)
	for i := 1; i < n; i++ {
		c[i], c[i*n] = with[i]*factors[i], with[i]*factors[i]
		for j := 1; j < n; j++ {
			c[i*n+j] *= float64(factors[i] * factors[j])
		}
	}
}

func (f *Fit) encode() ([]byte, error) {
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
