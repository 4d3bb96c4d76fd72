package feature

import (
	"math"
	"strings"

	"parley/internal/compat"
	"parley/internal/job"
)

// featureConfig is the part of a Transform that comes from the job rather than from the data, with
// columns by name.
type featureConfig struct {
	Label    *labelRule      `json:"label,omitempty"`
	Weight   string          `json:"weight,omitempty"`
	Exposure string          `json:"exposure,omitempty"`
	Offset   string          `json:"offset,omitempty"` // it is the last column of the rows
	Features []featureSpec   `json:"features,omitempty"`
	Auto     []string        `json:"auto,omitempty"` // columns of which the fit decides what they are; none in a Transform
	Text     job.ColumnNames `json:"text,omitempty"` // columns of documents
	HashBits int             `json:"hash_bits,omitempty"`
	Scale    float64         `json:"scale"` // of values that are features already
	Ranges   []rangeRule     `json:"ranges,omitempty"`
	Labels   []float64       `json:"labels,omitempty"`  // the labels allowed; none: all
	Missing  []string        `json:"missing,omitempty"` // cells that mark a missing value
	// LabelCodes says that labels are numbers and the classes are named by them. LabelOffset is
	// subtracted from labels. A fit sets both where float32 would lose too much.
	LabelCodes  bool    `json:"label_codes,omitempty"`
	LabelOffset float64 `json:"label_offset,omitempty"`
	// Read says how columns are read, as far as that is settled. A Transform has the columns
	// alone whose cells are written in a way of their own.
	Read map[string]Reading `json:"read,omitempty"`
	// Rare are the fields of JSON that most training rows have no value of, sorted. Other data may
	// lack them in all rows.
	Rare []string `json:"rare,omitempty"`
	// Zones are, by column, the time zones that the times of the training data agree with. A time
	// that agrees with none of them is converted to the first.
	Zones map[string][]string `json:"zones,omitempty"`
	// Rules is the version of the rules for the rest: 1 or Rules. It is the version of a
	// Transform.
	Rules compat.DataRules `json:"-"`
}

// labelRule says how labels are read.
type labelRule struct {
	Column string             `json:"column"`
	Above  *float64           `json:"above,omitempty"`
	Map    map[string]float64 `json:"map,omitempty"`
}

// named reports whether labels may be names, which the fit finds out.
func (l *labelRule) named() bool { return l.Above == nil && l.Map == nil }

// rangeRule says which numbers are allowed.
type rangeRule struct {
	Column string  `json:"column"`
	Least  float64 `json:"least"`
	Most   float64 `json:"most"`
}

// featureKind says whether a feature is numeric, binned or categorical.
type featureKind string

const (
	numeric  featureKind = "numeric"
	binned   featureKind = "bins"
	category featureKind = "category"
)

// featureSpec describes one feature, which occupies consecutive columns of the model.
type featureSpec struct {
	Kind featureKind `json:"kind"`
	// Column, Scale, Logs, Standardize, Refuse and Bins are of numeric and bins.
	Column      string   `json:"column,omitempty"`
	Scale       float64  `json:"scale,omitempty"`
	Logs        []string `json:"logs,omitempty"` // log or log1p, in this order
	Standardize bool     `json:"standardize,omitempty"`
	Refuse      bool     `json:"refuse,omitempty"` // missing numbers are bad rows
	Bins        int      `json:"bins,omitempty"`
	// Spline and Monotone are those of the job, for the curve of a numeric feature.
	Spline   int    `json:"spline,omitempty"`
	Monotone string `json:"monotone,omitempty"`
	// Slope is the column of a numeric feature, whose value a category has in place of 1.
	Slope string `json:"slope,omitempty"`
	// Factors are the columns of more numeric features, which that value is multiplied by.
	Factors []string `json:"factors,omitempty"`
	// Binary says that the numbers of the training data were 0 and 1, so false and true are read as these.
	Binary bool `json:"binary,omitempty"`
	// Trend says that the column has times, which are limited to those near the training data.
	Trend bool `json:"trend,omitempty"`
	// Parts and MinCount are of a category; more than one part are a crossed feature.
	Parts    []categorySource `json:"parts,omitempty"`
	MinCount int64            `json:"min_count,omitempty"`
	// ReferenceLevel is the one that the job names.
	ReferenceLevel string `json:"reference,omitempty"`
}

// categorySource is one component of a categorical or crossed feature: a column, a datetime part, or
// the bins of a numeric feature.
type categorySource struct {
	Name   string `json:"name"`
	Column string `json:"column,omitempty"`
	Time   string `json:"time,omitempty"` // name of the part of a time
	Bins   *int   `json:"bins,omitempty"` // which feature
}

func (f *featureSpec) name() string {
	if f.Trend {
		return f.Column + "." + TrendPart
	}
	if f.Kind != category {
		return f.Column
	}
	names := f.Numbers()
	for _, p := range f.Parts {
		names = append(names, p.Name)
	}
	return strings.Join(names, cross)
}

// cross joins the parts of a crossed feature in names.
const cross = "×"

// missing is the name of a value that is not there, other that of values which
// were too rare in the fit.
const (
	missing = "(missing)"
	other   = "(other)"
)

// needsFit reports whether the feature depends on the data.
func (f *featureSpec) needsFit(hashed bool) bool {
	switch f.Kind {
	case numeric:
		return f.Standardize || !f.Refuse
	case binned:
		return true
	}
	return !hashed
}

// maxClock is above the values of all parts of a time but the year.
const maxClock = 60

// isClock reports whether the feature is one part of a time with few values.
func (f *featureSpec) isClock() bool {
	return len(f.Parts) == 1 && f.Parts[0].Time != "" && f.Parts[0].Time != "year"
}

// finite reports whether x is neither infinite nor NaN.
func finite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }
