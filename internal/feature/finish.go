package feature

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/compat"
	"parley/internal/param"
)

// Finish returns the Transform that follows from the rows. Its Invalid errors
// name the feature that cannot be made and say why.
func (f *Fit) Finish() (*Transform, error) {
	p := f.plan
	t := &Transform{recipe: p.recipe, sparse: p.sparse}
	if f.good() == 0 {
		return nil, param.Errorf(param.Invalid, "there are no usable rows (%d are bad)", f.rows)
	}
	if f.good() == f.weightless { // not Invalid: the job fails, as it does where only training finds this out
		return nil, fmt.Errorf("data.weight: all %d training rows have sample weight 0, so there is nothing to learn: give some of them a positive weight", f.weightless)
	}
	if p.sparse {
		t.columns = f.largest + 1
	}
	if p.recipe.Label != nil && p.recipe.Label.named() {
		classes, err := f.labels.classes()
		if err != nil {
			return nil, err
		}
		if classes != nil && len(p.recipe.Labels) > 0 {
			return nil, param.Errorf(param.Invalid, "data.quality.labels: the labels are strings such as %s, not numbers", f.labels.name1.text)
		}
		t.classes = p.warm.Classes(classes)
	}
	if err := f.finishCoding(t); err != nil {
		return nil, err
	}
	if err := f.finishFeatures(t); err != nil {
		return nil, err
	}
	if f.terms != nil {
		terms, err := f.finishTerms()
		if err != nil {
			return nil, fmt.Errorf("data.text: %w", err)
		}
		t.terms = terms
	}
	t.recipe.Read = formatsOf(f.Readings(), t.recipe.needs())
	f.finishTimes(t)
	for i := 0; p.stream && i < len(t.blocks); i++ { // it learns from rows beyond the range of its head
		t.blocks[i].Range = nil
	}
	f.markBinary(t)
	t.recipe.Rare = f.rare(t.recipe.needs())
	p.warm.keepReadings(t)
	if err := t.layOut(p.paths); err != nil || !p.inference {
		return t, err
	}
	return t, t.setReferences(p.paths)
}

// good returns the number of rows that can be used.
func (f *Fit) good() int64 {
	n := f.rows
	for _, bad := range f.bad {
		n -= bad
	}
	return n
}

// finishFeatures fills the blocks of t: bins first, because combinations need
// their edges.
func (f *Fit) finishFeatures(t *Transform) error {
	t.blocks, t.recipe.Features = make([]fittedFeature, len(f.features)), slices.Clone(t.recipe.Features)
	for i := range f.features {
		if spec := &t.recipe.Features[i]; spec.Kind != category && f.plan.warm.continues(i) {
			t.blocks[i] = f.continueNumbers(i)
		} else if m := &f.features[i].moments; f.plan.stream && spec.Kind == numeric && !spec.Trend && m.mayVaryLater() {
			t.blocks[i].setOpen(m, f.plan.anyScale || len(spec.Logs) > 0)
			t.blocks[i].Indicator, spec.Standardize = m.missing > 0, true
		} else if spec.Kind != category {
			if err := f.features[i].finish(&t.blocks[i], spec, f.plan.paths[i], t.recipe.Rules); err != nil {
				return err
			}
			if f.plan.inference && spec.Kind == numeric && f.features[i].moments.offCenter() {
				spec.Standardize = true // as in finish
			}
		}
	}
	for i := range f.features {
		if t.recipe.Rules.Has(compat.Products) {
			f.findProduct(t, i)
		}
		spec := &t.recipe.Features[i]
		if t.recipe.Rules.Has(compat.CenteredSlopes) && spec.Slope != "" {
			f.centerSlopes(t, i)
		}
		t.blocks[i].Other = spec.isProduct()
		if len(spec.Parts) > 0 && t.recipe.HashBits == 0 {
			if err := f.finishNames(t, i); err != nil {
				return err
			}
		}
	}
	return f.finishAuto(t)
}

// finish makes the block of numbers or bins.
func (f *featureStats) finish(b *fittedFeature, spec *featureSpec, path string, rules compat.DataRules) error {
	if f.moments.present == 0 {
		return param.Errorf(param.Invalid, "%s: column %s has no numbers: remove the feature", path, spec.Column)
	}
	b.Indicator = f.moments.missing > 0
	if spec.Kind == binned {
		b.Edges = f.quantiles.edges(spec.Bins)
		return nil
	}
	if b.set(f.moments, spec.Standardize, rules); spec.Monotone != "" {
		b.Far = 0 // the mean in place of an outlier would break the order
	}
	if rules.Has(compat.LargeOffsets) && f.moments.cancels() {
		spec.Standardize = true // with a deviation of 1 the unit stays, and the bias takes the offset
	}
	return nil
}

// finishNames makes the block of a category or combination.
func (f *Fit) finishNames(t *Transform, i int) error {
	d, spec, path := f.countsOf(t, i), &t.recipe.Features[i], f.plan.paths[i]
	if d.full {
		return param.Errorf(param.Invalid, "%s: %s has more than %d distinct values: set data.hash, or remove the feature", path, spec.name(), maxNames)
	}
	if len(f.plan.recipe.Features[i].Parts) == 1 && !f.plan.warm.continues(i) && (len(d.counts) == 0 || len(d.counts) == 1 && string(d.names.Key(0)) == missing) {
		return param.Errorf(param.Invalid, "%s: column %s has only missing values: remove the feature", path, spec.Parts[0].Column)
	}
	if f.plan.warm.continues(i) {
		f.continueNames(t, i, d)
		return nil
	}
	t.blocks[i].choose(d, len(spec.Parts), spec.MinCount)
	return nil
}

// toBins counts combinations by bins, where the fit has numbers.
func (f *Fit) toBins(t *Transform, i int) categoryCounts {
	out, parts := newDictionary(maxNames), t.recipe.Features[i].Parts
	fine := &f.features[i].dictionary
	var key []byte
	for k, n := range fine.counts {
		name := fine.names.Key(k)
		key = key[:0]
		for j := range parts {
			var value []byte
			value, name, _ = cutPart(name)
			if bins := parts[j].Bins; bins != nil && len(value) == 8 {
				x := math.Float64frombits(binary.LittleEndian.Uint64(value))
				value = strconv.AppendInt(nil, int64(t.blocks[*bins].binOf(x)), 10)
			}
			key = appendPart(key, value)
		}
		out.add(key, n)
	}
	return out
}

// choose gives the names that are frequent enough a column.
func (b *fittedFeature) choose(d *categoryCounts, parts int, minCount int64) {
	var kept [][]string
	var frequent []byte
	most := int64(0)
	for _, i := range d.names.Sorted() {
		if n := d.counts[i]; n >= minCount && n > most {
			frequent, most = d.names.Key(int(i)), n
			b.frequent = len(b.Values) + 1
		}
		switch {
		case d.counts[i] < minCount:
			b.Other = true
		case parts == 1: // they are in order already
			b.Values = append(b.Values, string(d.names.Key(int(i))))
		default:
			kept = append(kept, cutName(d.names.Key(int(i)), parts))
		}
	}
	slices.SortFunc(kept, slices.Compare)
	if len(kept) > 0 {
		at, _ := slices.BinarySearchFunc(kept, cutName(frequent, parts), slices.Compare)
		b.frequent = at + 1
	}
	for _, names := range kept {
		b.Values = append(b.Values, names...)
	}
}

// cutName returns the parts of a combination.
func cutName(name []byte, parts int) []string {
	out := make([]string, parts)
	for i := range out {
		var part []byte
		part, name, _ = cutPart(name)
		out[i] = string(part)
	}
	return out
}
