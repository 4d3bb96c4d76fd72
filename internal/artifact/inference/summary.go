package inference

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math"

	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/param"
)

// Summary is what parley model summary prints.
type Summary struct {
	Kind         string        `json:"kind"`
	Robust       bool          `json:"robust"`
	Confidence   float64       `json:"confidence"`
	Coefficients []Coefficient `json:"coefficients"`
	Statistics
}

// Coefficient is an estimate with its Wald test and its confidence interval. Z and P are nil where the
// standard error is 0.
type Coefficient struct {
	Name     string   `json:"name"`
	Of       string   `json:"of,omitempty"`
	Estimate float64  `json:"estimate"`
	StdError float64  `json:"std_error"`
	Z        *float64 `json:"z"`
	P        *float64 `json:"p"`
	Low      float64  `json:"low"`
	High     float64  `json:"high"`
	// Ratio is the exponential of Estimate, with those of Low and High: an odds ratio, or a ratio of rates or
	// means. They are nil for the identity link, and where they overflow.
	Ratio     *float64 `json:"ratio,omitempty"`
	RatioLow  *float64 `json:"ratio_low,omitempty"`
	RatioHigh *float64 `json:"ratio_high,omitempty"`
}

// Read returns the table of a model. The error is param.Invalid if it has none, and param.Corrupt if the file
// is damaged.
func Read(m *artifact.Model) (*Table, error) {
	text, err := m.Read(TableFile)
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "%w", err)
	}
	if text == nil {
		if _, can := kind.Of(m.Kind).Key("inference"); !can {
			return nil, param.Errorf(param.Invalid, "%s: this %s model has no standard errors: they are for model.kind linear, logistic, poisson, gamma and tweedie; use parley model show", m.Dir(), m.Kind)
		}
		return nil, param.Errorf(param.Invalid, "%s: the model has no standard errors: train it with model.inference=true", m.Dir())
	}
	t, sum := new(Table), sha256.Sum256(text)
	switch {
	case hex.EncodeToString(sum[:]) != m.Files[TableFile] || json.Unmarshal(text, t) != nil:
		return nil, param.Errorf(param.Corrupt, "%s: %s was changed: its SHA-256 is not that of %s", m.Dir(), TableFile, artifact.ModelFile)
	case t.Format != 1:
		return nil, param.Errorf(param.Invalid, "%s: %s has the format %d: use Parley %s or later", m.Dir(), TableFile, t.Format, m.Parley)
	}
	return t, nil
}

// Summary returns the tests and intervals of a model of some kind, from the normal distribution. confidence is
// between 0 and 1, and robust selects the sandwich estimator.
func (t *Table) Summary(modelKind string, confidence float64, robust bool) *Summary {
	s := &Summary{Kind: modelKind, Robust: robust, Confidence: confidence, Statistics: t.Statistics}
	width := distuv.UnitNormal.Quantile((1 + confidence) / 2)
	for _, e := range t.Estimates {
		c := Coefficient{Name: e.Name, Of: e.Of, Estimate: e.Estimate, StdError: e.StdError}
		if robust {
			c.StdError = e.RobustStdError
		}
		c.Low, c.High = c.Estimate-float64(width*c.StdError), c.Estimate+float64(width*c.StdError)
		if c.Z = finite(c.Estimate / c.StdError); c.Z != nil {
			c.P = finite(2 * distuv.UnitNormal.CDF(-math.Abs(*c.Z)))
		}
		if s.RatioName() != "" {
			c.Ratio, c.RatioLow, c.RatioHigh = finite(math.Exp(c.Estimate)), finite(math.Exp(c.Low)), finite(math.Exp(c.High))
		}
		s.Coefficients = append(s.Coefficients, c)
	}
	return s
}

// RatioName says what the exponential of a coefficient is, or is empty for the identity link.
func (s *Summary) RatioName() string { return kind.Of(s.Kind).Loss("").Ratio }
