package feature

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/migrate"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/report/display"
)

// Needs returns the names of the columns that r reads. The list may contain duplicates and empty names.
func (r *Config) Needs() []string {
	need := r.Reserved()
	for i := range r.Features {
		need = append(need, r.Features[i].Column)
		for _, p := range r.Features[i].Parts {
			need = append(need, p.Column)
		}
	}
	for _, rule := range r.Ranges {
		need = append(need, rule.Column)
	}
	for i := range r.Inputs {
		need = append(need, r.Inputs[i].Columns()...)
	}
	return append(need, r.Auto...)
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Config is the part of a Transform that comes from the job rather than from the data, with
// columns by name.
type Config struct {
	Label    *LabelRule      `json:"label,omitempty"`     // nil without labels
	Weight   string          `json:"weight,omitempty"`    // the column of sample weights, or ""
	Exposure string          `json:"exposure,omitempty"`  // the column of exposures, or ""
	Offset   string          `json:"offset,omitempty"`    // it is the last column of the rows
	Features []Feature       `json:"features,omitempty"`  // in the order of their model columns
	Auto     []string        `json:"auto,omitempty"`      // columns whose type is inferred; none in a Transform
	Text     job.ColumnNames `json:"text,omitempty"`      // columns of documents
	HashBits int             `json:"hash_bits,omitempty"` // 0 without hashing
	Scale    float64         `json:"scale"`               // the factor for the values of sparse input
	Ranges   []RangeRule     `json:"ranges,omitempty"`    // data.quality.range
	Labels   []float64       `json:"labels,omitempty"`    // the labels allowed; none: all
	Missing  []string        `json:"missing,omitempty"`   // cells that mark a missing value
	// MissingCodes has the numbers that mark a missing value in single columns, such as -999.
	MissingCodes map[string][]float64 `json:"missing_codes,omitempty"`
	// Unreadable lists the columns in which a feature takes an unreadable cell for missing: see unreadable.go.
	Unreadable []string `json:"unreadable,omitempty"`
	// WeightMap has the weights that the cells of the column Weight stand for, if they are not numbers themselves.
	WeightMap map[string]float64 `json:"weight_map,omitempty"`
	// User and Item are the id columns of Events.
	User string `json:"user,omitempty"`
	Item string `json:"item,omitempty"`
	// LabelCodes says that numeric labels are treated as class names. LabelOffset is subtracted from numeric labels. A
	// fit sets them where rounding the labels to float32 would lose too much precision.
	LabelCodes  bool    `json:"label_codes,omitempty"`
	LabelOffset float64 `json:"label_offset,omitempty"`
	// Read has the known types and notations of columns. A Transform keeps only those that parsing needs.
	Read map[string]cell.Reading `json:"read,omitempty"`
	// Rare lists, sorted, the JSON fields that most training rows lack. Other data may lack them altogether.
	Rare []string `json:"rare,omitempty"`
	// Unused lists, sorted, the ids, row numbers and partition keys that inference has left out. A warm start leaves them
	// out too, since its few rows may not show what they are.
	Unused []string `json:"unused,omitempty"`
	// Zones lists, for each datetime column, the time zones that are consistent with the UTC offsets in the training
	// data. A datetime whose offset fits none of them is converted to the first.
	Zones map[string][]string `json:"zones,omitempty"`
	// Vectors describes the inputs that are vectors, by name.
	Vectors map[string]VectorRule `json:"vectors,omitempty"`
	// Inputs are those of a user's model, in the order of their words. Its Features only standardize some of them.
	Inputs []ModuleInput `json:"inputs,omitempty"`
	// Rules is data.rules. It is saved as the version of the Transform.
	Rules compat.DataRules `json:"-"`
}

// ParseOptions returns how the cells are read, which differs for the transforms of earlier releases.
func (r *Config) ParseOptions() *cell.Options { return migrate.Options(r.Rules) }

// LabelColumn returns the name of the label column, or "".
func (r *Config) LabelColumn() string {
	if r.Label == nil {
		return ""
	}
	return r.Label.Column
}

// LabelRule says how labels are read. It is data.label. At most one of Above and Map is set.
type LabelRule struct {
	Column string             `json:"column"`
	Above  *float64           `json:"above,omitempty"` // the label is 1 for a number above this one, and else 0
	Map    map[string]float64 `json:"map,omitempty"`   // the label of each cell; the key * stands for all others
	Case   string             `json:"case,omitempty"`  // whether labels that differ in case are one class; "": inferred
}

// MayBeNamed reports whether the labels may be class names. Only a fit can tell whether they are.
func (l *LabelRule) MayBeNamed() bool { return l.Above == nil && l.Map == nil }

// RangeRule is an entry of data.quality.range. A row is bad if its number in Column is below Least or above Most.
type RangeRule struct {
	Column string  `json:"column"`
	Least  float64 `json:"least"`
	Most   float64 `json:"most"`
}

// Kind says whether a feature is numeric, binned or categorical.
type Kind string

// The kinds of features. Their values are saved with a Transform.
const (
	NumericKind  Kind = "numeric"
	BinnedKind   Kind = "bins"
	CategoryKind Kind = "category"
)

// Feature describes one feature, which occupies consecutive columns of the model.
type Feature struct {
	Kind Kind `json:"kind"`
	// Column, Scale, Logs, Standardize, Refuse and Bins apply to numeric and binned features.
	Column      string   `json:"column,omitempty"`
	Scale       float64  `json:"scale,omitempty"`
	Logs        []string `json:"logs,omitempty"` // log or log1p, in this order
	Standardize bool     `json:"standardize,omitempty"`
	Refuse      bool     `json:"refuse,omitempty"` // missing numbers are bad rows
	Bins        int      `json:"bins,omitempty"`
	// Spline and Monotone constrain the curve of a numeric feature in an additive model.
	Spline   int    `json:"spline,omitempty"`
	Monotone string `json:"monotone,omitempty"`
	// Slope names a numeric column. If it is set, the model column of a row's category holds that number instead of 1,
	// so that the model learns a slope for each category.
	Slope string `json:"slope,omitempty"`
	// Factors name further numeric columns by which the number of Slope is multiplied.
	Factors []string `json:"factors,omitempty"`
	// Binary says that false and true are read as 0 and 1. It is set if the training data had only these numbers, and
	// for the listed features of a fitting.Decomposition.
	Binary bool `json:"binary,omitempty"`
	// Trend says that the column has datetimes, which are clamped to a range around the training data.
	Trend bool `json:"trend,omitempty"`
	// Infinite is 1 or -1 for a feature that is 1 where its column has the infinity of that sign, and 0 elsewhere.
	Infinite int `json:"infinite,omitempty"`
	// Marker is a text for a feature that is 1 where its column has that text in place of a number, and 0 elsewhere.
	Marker string `json:"marker,omitempty"`
	// Parts and MinCount apply to categorical features. A cross has several parts.
	Parts    []Part `json:"parts,omitempty"`
	MinCount int64  `json:"min_count,omitempty"`
	// ReferenceLevel is the reference category, if the job names one.
	ReferenceLevel string `json:"reference,omitempty"`
}

// Part is one component of a categorical or crossed feature: a column, a datetime part, or
// the bins of a numeric feature.
type Part struct {
	Name   string `json:"name"`             // as a cross names it, such as origin or date.hour
	Column string `json:"column,omitempty"` // of the data; empty for bins
	Time   string `json:"time,omitempty"`   // the datetime part, such as hour
	Bins   *int   `json:"bins,omitempty"`   // the index of the binned feature
}

// Name returns the name of the feature in messages. The names of its model columns begin with it.
func (f *Feature) Name() string {
	if f.Trend {
		return f.Column + "." + coltype.TrendPart
	}
	if f.Infinite != 0 {
		return f.Column + " " + infinityNames[max(0, f.Infinite)]
	}
	if f.Marker != "" {
		return f.Column + "=" + f.Marker
	}
	if f.Kind != CategoryKind {
		return f.Column
	}
	names := f.Numbers()
	for _, p := range f.Parts {
		names = append(names, p.Name)
	}
	return strings.Join(names, cross)
}

// IsFlag reports whether a numeric feature only marks the rows with an infinity or a marker.
func (f *Feature) IsFlag() bool { return f.Infinite != 0 || f.Marker != "" }

// cross joins the parts of a crossed feature in names.
const cross = "×"

// MissingCategory is the category of a missing value.
const MissingCategory = coltype.MissingCategory

// other names the column of the values that are rarer than min_count.
const other = "(other)"

// MaxClock exceeds the values of all datetime parts except the year.
const MaxClock = 60

// IsClock reports whether the feature is a single datetime part other than the year.
func (f *Feature) IsClock() bool {
	return len(f.Parts) == 1 && f.Parts[0].Time != "" && f.Parts[0].Time != "year"
}

// Rules is the current version of data.rules. Package compat lists the differences between versions.
const Rules = job.Rules

// IsPlain reports whether the feature is a single categorical column, without datetime part or slope.
func (f *Feature) IsPlain() bool {
	return len(f.Parts) == 1 && f.Parts[0].Time == "" && f.Slope == ""
}

// Reserved returns the columns of label, weight, exposure, offset, user, item and text.
func (r *Config) Reserved() []string {
	return append([]string{r.LabelColumn(), r.Weight, r.Exposure, r.Offset, r.User, r.Item}, r.Text...)
}

// ListOf joins names for a message, and abbreviates a long list.
func ListOf(names []string) string { return display.Abbreviate(names, 20) }
