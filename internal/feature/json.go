package feature

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"unicode/utf8"
	"weak"

	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/storage/scratch"
	"parley/internal/text"
)

// transformHead is the beginning of the saved form of a Transform.
type transformHead struct {
	Version compat.DataRules  `json:"version"` // of the rules
	Sparse  bool              `json:"sparse,omitempty"`
	Recipe  Config            `json:"recipe"`
	Blocks  []State           `json:"blocks,omitempty"`
	Classes binarySafeStrings `json:"classes,omitempty"`
	Users   *CategoryList     `json:"users,omitzero"`
	Items   *CategoryList     `json:"items,omitzero"`

	Dictionaries []IDDictionary `json:"dictionaries,omitempty"`
}

// transformJSON is the saved form of a Transform. Package json does not get to see the terms if that can be
// avoided: it would scan and copy a large vocabulary several times.
type transformJSON struct {
	transformHead
	Terms   *text.Vectorizer `json:"terms,omitempty"`
	Columns int64            `json:"columns"`
}

const termsKey, columnsKey = `,"terms":`, `,"columns":`

// binarySafeStrings are strings in JSON; those that are not valid UTF-8 are written as objects with
// their bytes.
type binarySafeStrings []string

type base64String struct {
	Base64 []byte `json:"base64"`
}

// MarshalJSON writes the names so that UnmarshalJSON gives them back byte by byte.
func (v binarySafeStrings) MarshalJSON() ([]byte, error) {
	out := make([]any, len(v))
	for i, name := range v {
		out[i] = name
		if !utf8.ValidString(name) {
			out[i] = base64String{[]byte(name)}
		}
	}
	return json.Marshal(out)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (v *binarySafeStrings) UnmarshalJSON(data []byte) error {
	if !bytes.Contains(data, []byte("{")) { // all are text
		return json.Unmarshal(data, (*[]string)(v))
	}
	var raw []json.RawMessage
	if err := json.Unmarshal(data, &raw); err != nil {
		return err
	}
	*v = make(binarySafeStrings, len(raw))
	for i, r := range raw {
		if len(r) > 0 && r[0] == '{' {
			var name base64String
			if err := json.Unmarshal(r, &name); err != nil {
				return err
			}
			(*v)[i] = string(name.Base64)
		} else if err := json.Unmarshal(r, &(*v)[i]); err != nil {
			return err
		}
	}
	return nil
}

func (def *Definition) head() *transformHead {
	h := &transformHead{Version: def.Config.Rules, Sparse: def.Sparse, Recipe: def.Config,
		Blocks: def.States, Classes: def.Classes}
	h.Dictionaries = def.Dictionaries
	if def.events != nil {
		h.Users, h.Items = def.events.userIDs, def.events.itemIDs
	}
	return h
}

// marshalWith returns the JSON of t, given its head.
func (t *Transform) marshalWith(h *transformHead) ([]byte, error) {
	head, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	head, tail := head[:len(head)-1], fmt.Append(nil, columnsKey, t.layout.columns, "}")
	if t.def.Terms == nil {
		return append(head, tail...), nil
	}
	return t.def.Terms.JSONBetween(append(head, termsKey...), tail)
}

// cutTerms returns the terms of a Transform's JSON, and the JSON without them. It returns nil and data
// unless they are valid, and where MarshalJSON puts them.
func cutTerms(data []byte) (*text.Vectorizer, []byte) {
	body, found := bytes.CutSuffix(bytes.TrimRight(bytes.TrimSuffix(data, []byte("}")), "0123456789"), []byte(columnsKey))
	if !found || !bytes.HasSuffix(body, []byte("}")) { // which spares searching long lists of categories
		return nil, data
	}
	at, terms := bytes.Index(body, []byte(termsKey+"{")), new(text.Vectorizer)
	if at < 0 || terms.UnmarshalJSON(body[at+len(termsKey):]) != nil {
		return nil, data
	}
	return terms, slices.Concat(data[:at], data[len(body):])
}

// UnmarshalJSON is the inverse of MarshalJSON. Its error is Corrupt if the Transform is inconsistent.
func (t *Transform) UnmarshalJSON(data []byte) error {
	read, err := decode(data)
	if err != nil {
		return err
	}
	t.set(read.def, read.layout)
	t.BuildIndexes()
	return nil
}

// lastDecoded is the large Transform that Decode has made most recently, for as long as something else refers to it.
var lastDecoded atomic.Pointer[decodedTransform]

var digestSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

type decodedTransform struct {
	digest    [2]uint64 // of the JSON
	transform weak.Pointer[Transform]
}

// Decode is UnmarshalJSON for data that will not change. It leaves long lists of categories there until they are looked
// up, or until BuildIndexes. Callers that decode the same large text one after the other share the result, as a model
// and the readers of its input do.
func Decode(data []byte) (*Transform, error) {
	digest := [2]uint64{maphash.Bytes(digestSeeds[0], data), maphash.Bytes(digestSeeds[1], data)}
	if last := lastDecoded.Load(); last != nil && last.digest == digest {
		if t := last.transform.Value(); t != nil {
			return t, nil
		}
	}
	t, err := decode(data)
	if err != nil {
		return nil, err
	}
	if len(data) >= plan.LargeTransform {
		lastDecoded.Store(&decodedTransform{digest, weak.Make(t)})
	}
	return t, nil
}

func decode(data []byte) (*Transform, error) {
	memory := scratch.RegionOf(data)
	defer runtime.KeepAlive(memory)
	lists, short := cutLongLists(data, memory) // first, since cutTerms copies what it leaves
	terms, short := cutTerms(short)
	j, err := decodeTransform(short, terms, lists)
	if lists != nil && err != nil {
		j, err = decodeTransform(data, nil, nil)
	}
	if err != nil {
		return nil, err
	}
	return j.transform()
}

// transform validates j, and returns the Transform that it describes.
func (j *transformJSON) transform() (*Transform, error) {
	def := Definition{
		Config:        j.Recipe,
		States:        j.Blocks,
		Sparse:        j.Sparse,
		SparseColumns: j.Columns,
		Terms:         j.Terms,
		Classes:       j.Classes,
		Dictionaries:  j.Dictionaries,
	}
	def.Config.Rules = j.Version
	if def.Config.HasEvents() {
		if err := def.SetIDs(j.Users, j.Items); err != nil {
			return nil, fmt.Errorf("read features: %w", err)
		}
	}
	if err := def.check(j.Columns); err != nil {
		return nil, param.Errorf(param.Corrupt, "read features: %v", err)
	}
	t, err := def.Build(nil, false)
	if err != nil {
		return nil, param.Errorf(param.Corrupt, "read features: %v", err)
	}
	if t.Columns() != j.Columns {
		return nil, param.Errorf(param.Corrupt, "read features: %d columns, but the features make %d", j.Columns, t.Columns())
	}
	return t, nil
}

// decodeTransform parses the JSON of a Transform. terms and lists are those that were cut from it, or nil.
func decodeTransform(data []byte, terms *text.Vectorizer, lists []*CategoryList) (j transformJSON, err error) {
	j.Terms = terms
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&j); err != nil {
		return j, param.Errorf(param.Corrupt, "read features: %v", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return j, param.Errorf(param.Corrupt, "read features: unexpected data after the end")
	}
	if !j.attach(lists) {
		return j, param.Errorf(param.Corrupt, "read features: the lists of categories are incomplete")
	}
	return j, nil
}

// check validates a decoded Definition, given the number of columns that was saved with it.
func (def *Definition) check(columns int64) error {
	r := &def.Config
	switch {
	case r.Rules < 1 || r.Rules > Rules || r.ParseOptions().Untyped && len(r.Read) > 0:
		return fmt.Errorf("version %d is unsupported", r.Rules)
	case len(def.States) != len(r.Features):
		return fmt.Errorf("%d blocks for %d features", len(def.States), len(r.Features))
	case len(r.Auto) > 0 || r.HashBits < 0 || r.HashBits > param.MaxHashBits:
		return fmt.Errorf("the recipe is not complete")
	case def.Sparse && (len(r.Features) > 0 || r.Label != nil || r.Weight+r.Exposure+r.Offset != "" || len(r.Text) > 0 || len(r.Ranges) > 0):
		return fmt.Errorf("sparse rows have no named columns")
	case !def.Sparse && ((len(r.Text) == 0) != (def.Terms == nil) || slices.Contains(r.Text, "")):
		return fmt.Errorf("documents without terms, or terms without documents")
	case def.Terms != nil && (def.Sparse && !def.Terms.TakesBags() || !def.Sparse && !def.Terms.TakesDocuments()):
		return fmt.Errorf("the vocabulary is for a different data format")
	case !def.Sparse && def.Terms != nil && (def.Terms.Vocabulary().Len() == 0) != (r.HashBits > 0),
		!def.Sparse && def.Terms != nil && r.HashBits > 0 && def.Terms.Columns() != param.HashedColumns(r.HashBits):
		return fmt.Errorf("the terms are not hashed as the features are")
	case columns < 0 || columns > math.MaxUint32+1:
		return fmt.Errorf("%d columns", columns)
	case def.Classes != nil && !def.hasValidClasses(), def.Classes == nil && r.LabelCodes:
		return fmt.Errorf("the classes are not sorted, or need a label")
	}
	for _, text := range sortedKeys(r.WeightMap) {
		if w := r.WeightMap[text]; w < 0 || cell.TooLarge(w) {
			return fmt.Errorf("weight %v is negative, or beyond the range of 32-bit floats", w)
		}
	}
	if l := r.Label; l != nil {
		for _, text := range sortedKeys(l.Map) {
			if cell.TooLarge(l.Map[text]) {
				return fmt.Errorf("label %v is beyond the range of 32-bit floats", l.Map[text])
			}
		}
	}
	for i := range def.States {
		if err := def.States[i].check(r, i); err != nil {
			return fmt.Errorf("feature %s: %v", r.Features[i].Name(), err)
		}
	}
	if err := r.checkZones(); err != nil {
		return err
	}
	return def.checkModule()
}

// check validates the decoded state of feature i.
func (b *State) check(r *Config, i int) error {
	f := &r.Features[i]
	switch f.Kind {
	case NumericKind, BinnedKind:
		if err := f.checkNumeric(); err != nil {
			return err
		}
		return b.checkNumeric(f)
	case CategoryKind:
		if err := f.checkParts(r); err != nil {
			return err
		}
		return b.checkValues(f, r.HashBits > 0)
	}
	return fmt.Errorf("unknown kind %q", f.Kind)
}

func (f *Feature) checkNumeric() error {
	bad := func(step string) bool { return step != "log" && step != "log1p" }
	switch {
	case f.Column == "" || len(f.Parts) > 0 || f.Slope != "" || slices.ContainsFunc(f.Logs, bad) || f.Infinite < -1 || f.Infinite > 1:
		return fmt.Errorf("a numeric feature needs a column and known transformations")
	case (f.Kind == BinnedKind) != (f.Bins >= 2) || f.Bins > 65536 || f.Kind == BinnedKind && f.Standardize:
		return fmt.Errorf("%d bins", f.Bins)
	}
	return nil
}

func (b *State) checkNumeric(f *Feature) error {
	switch {
	case b.Values.len() > 0 || b.Other:
		return fmt.Errorf("a numeric feature has categories")
	case cell.TooLarge(b.Mean) || cell.TooLarge(b.Far) || b.Far < 0 || !(b.Deviation >= 0) ||
		f.Kind == NumericKind && !(b.Deviation > 0) || cell.TooLarge(b.Deviation):
		return fmt.Errorf("mean %v and deviation %v", b.Mean, b.Deviation)
	case b.Limits != nil && (len(b.Limits) != 2 || b.Limits[0] > b.Limits[1]):
		return fmt.Errorf("limits %v", b.Limits)
	case b.Infinities != nil && len(b.Infinities) != 2:
		return fmt.Errorf("infinities %v", b.Infinities)
	case b.Range != nil && (len(b.Range) != 2 || b.Range[0] > b.Range[1]):
		return fmt.Errorf("range %v", b.Range)
	case len(b.Edges) > f.Bins+1 || f.Kind == NumericKind && len(b.Edges) > 0 || f.Kind == BinnedKind && len(b.Edges) == 0:
		return fmt.Errorf("%d edges of %d bins", len(b.Edges), f.Bins)
	}
	for j, edge := range b.Edges {
		if cell.TooLarge(edge) || j > 0 && !(b.Edges[j-1] < edge) {
			return fmt.Errorf("bin edges are not sorted")
		}
	}
	return nil
}

func (f *Feature) checkParts(r *Config) error {
	if len(f.Parts) == 0 && !f.IsProduct() || f.Column != "" {
		return fmt.Errorf("a category needs parts")
	}
	for _, column := range f.Numbers() {
		if r.NumberOf(column) < 0 {
			return fmt.Errorf("its slopes are of %q, which is no numeric feature", column)
		}
	}
	for _, p := range f.Parts {
		switch {
		case p.Name == "" || (p.Column == "") == (p.Bins == nil) || p.Time != "" && (cell.TimeParts[p.Time] == 0 || p.Column == ""):
			return fmt.Errorf("part %q", p.Name)
		case p.Bins != nil && (len(f.Parts) == 1 || *p.Bins < 0 || *p.Bins >= len(r.Features) ||
			r.Features[*p.Bins].Kind != BinnedKind):
			return fmt.Errorf("part %q has no bins", p.Name)
		}
	}
	return nil
}

func (b *State) checkValues(f *Feature, hashed bool) error {
	n := max(1, len(f.Parts))
	switch {
	case (b.Centers != nil || f.Factors != nil) && (len(b.Centers) != len(f.Factors)+1 || !(b.Deviation > 0)):
		return fmt.Errorf("centers %v and deviation %v", b.Centers, b.Deviation)
	case f.IsProduct() && (b.Values.len() > 0 || !b.Other):
		return fmt.Errorf("a product has one column")
	case len(b.Edges) > 0 || b.Indicator:
		return fmt.Errorf("a categorical feature has bins or an indicator")
	case b.Values.len()%n != 0:
		return fmt.Errorf("%d categories of %d parts each", b.Values.len(), n)
	case b.Reference < 0 || b.Reference > b.Values.len()/n:
		return fmt.Errorf("there is no category %d for the reference level", b.Reference)
	case hashed && (b.Values.len() > 0 || b.Other) && !f.IsProduct():
		return fmt.Errorf("a hashed feature has categories")
	case !b.Values.ascends(n):
		return fmt.Errorf("categories are not sorted")
	}
	return nil
}
