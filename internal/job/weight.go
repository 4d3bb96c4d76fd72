package job

import (
	"encoding/json"
	"reflect"
)

// Weight names the column with the sample weights.
type Weight struct {
	Column string             `json:"column" jsonschema:"required,minLength=1" jsonschema_description:"Column name."`
	Counts *bool              `json:"counts,omitempty" jsonschema_description:"Whether a row stands for so many equal rows, as after GROUP BY (frequency weights); detected by default."`
	Map    map[string]float64 `json:"map,omitempty" jsonschema:"minimum=0,maximum=1e30" jsonschema_description:"Maps column values, such as the types of events, to weights; * matches all other values."`
}

// AreCounts reports whether the weights are known to be counts. w may be nil.
func (w *Weight) AreCounts() bool { return w != nil && w.Counts != nil && *w.Counts }

func (c *checker) weightCounts(j *Job) {
	if j.Data.Weight.AreCounts() && j.Data.Weight.Map != nil {
		c.fault("data.weight.counts", "cannot be used with data.weight.map, whose weights do not count rows; remove one of them")
	}
	if j.Data.Weight.AreCounts() && !j.MayHaveCounts() {
		c.fault("data.weight.counts", "is not for streams, rankings and topic models, whose weights only multiply the loss; remove it")
	}
}

// ClassWeight is "" for none, Balanced, or a JSON object with the weights of some classes.
type ClassWeight string

// Balanced weights rows in inverse proportion to the frequency of their class.
const Balanced ClassWeight = "balanced"

// ByClass returns the weights of a mapping, and nil for other values.
func (w ClassWeight) ByClass() (weights map[string]float64) {
	if json.Unmarshal([]byte(w), &weights) != nil {
		return nil
	}
	return weights
}

// MarshalJSON writes a mapping as an object.
func (w ClassWeight) MarshalJSON() ([]byte, error) {
	if weights := w.ByClass(); weights != nil {
		return json.Marshal(weights)
	}
	return json.Marshal(string(w))
}

// UnmarshalJSON reads what MarshalJSON writes.
func (w *ClassWeight) UnmarshalJSON(text []byte) error {
	return unmarshalObjectOrString((*string)(w), text)
}

// classWeightBounds keep the products with sample weights within the range of float32.
var classWeightBounds = valueConstraints{min: "1e-9", max: "1e9"}

// classWeights decodes a mapping into the ClassWeight v.
func (d *decoder) classWeights(path string, n *yamlNode, v reflect.Value) {
	var weights map[string]float64
	d.names(path, n, reflect.ValueOf(&weights).Elem(), classWeightBounds)
	if weights == nil {
		d.reject(n.at, path, "must have the weight of some class, as in {0: 1, 1: 5}")
	}
	text, _ := json.Marshal(weights) // finite numbers
	v.SetString(string(text))
}
