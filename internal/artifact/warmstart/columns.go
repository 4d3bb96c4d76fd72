package warmstart

import (
	"crypto/sha256"
	"encoding/binary"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// OpenPinned opens and verifies an earlier model that a job refers to, such as that of model.start_from. dir is a local
// copy of the path or URL name. The error is param.Invalid unless the model has the hash pinned, which the submitting
// command has recorded.
func OpenPinned(dir string, name job.Location, pinned string) (*artifact.Model, error) {
	m, err := artifact.VerifyPresent(dir, func(string) {}) // only files that prediction does not need may be missing
	if err != nil {
		return nil, err
	}
	if m.SHA256() != pinned {
		return nil, param.Errorf(param.Invalid, "%s now has the model %.12s, but the job has begun with %.12s: "+
			"start the job again with parley train", name, m.SHA256(), pinned)
	}
	return m, nil
}

// Columns names the columns of a model.
type Columns struct {
	Count     int64
	Transform *feature.Transform // nil if rows need none
	Words     []string           // the vocabulary of sparse rows, or nil
}

// ColumnsOf returns the Columns of a saved model.
func ColumnsOf(m *artifact.Model) (c Columns, err error) {
	c.Count = m.Columns
	c.Transform, err = m.UnindexedTransform()
	if err != nil || c.Transform != nil && !c.Transform.TakesSparse() {
		return c, err
	}
	words, err := m.ColumnNames()
	for i := range words.Len() {
		c.Words = append(c.Words, string(words.At(i)))
	}
	return c, err
}

// ColumnsOfData returns the Columns of the model that is trained on a dataset. t is its transform, or nil.
func ColumnsOfData(train *plan.Manifest, t *feature.Transform) Columns {
	c := Columns{Count: train.Columns, Transform: t}
	if train.Sparse {
		c.Words = train.Names
	}
	return c
}

// eachName visits the name of each column in order. It visits none if the columns are only numbered.
func (c Columns) eachName(visit func(name []byte)) {
	switch t := c.Transform; {
	case t.Layout().NamesAllColumns():
		t.Layout().EachName(visit)
	case t != nil && !t.TakesSparse():
		t.EachItem(visit)
	case int64(len(c.Words)) == c.Count:
		for _, word := range c.Words {
			visit([]byte(word))
		}
	}
}

// MatchColumns finds the earlier column of each new one, by its name or else by its number.
//
// Names are compared by their 64-bit hashes, since millions of strings would take several times the time and the
// memory. A collision only gives one weight a poor start.
func MatchColumns(earlier, now Columns) (matched artifact.ColumnMap) {
	var byName map[uint64]int32
	column := int32(0)
	earlier.eachName(func(name []byte) {
		if byName == nil {
			byName = make(map[uint64]int32, earlier.Count)
		}
		column++
		byName[hashOf(name)] = column // counted from 1, so that a missing name gives -1 below
	})
	now.eachName(func(name []byte) {
		matched.Sources = append(matched.Sources, byName[hashOf(name)]-1)
	})
	if matched.Sources != nil {
		matched.Units = unitsOf(earlier.Transform.Layout().Spans(), now.Transform.Layout().Spans(), matched.Sources)
	}
	return matched
}

// unitsOf returns the conversions between the numeric features of two models, each of which has standardized them by
// its own rows.
func unitsOf(earlier, now []feature.Span, sources []int32) (units []artifact.ColumnUnit) {
	numeric := map[int32]*feature.Span{}
	for i := range earlier {
		if earlier[i].Numeric {
			numeric[int32(earlier[i].First)] = &earlier[i]
		}
	}
	for _, span := range now {
		was := numeric[sources[span.First]]
		if was == nil || !span.Numeric {
			continue
		}
		oldMean, oldDeviation := was.Standardization()
		mean, deviation := span.Standardization()
		units = append(units, artifact.ColumnUnit{Column: span.First, Factor: deviation / oldDeviation,
			Shift: (mean - oldMean) / oldDeviation})
	}
	return units
}

// hashOf identifies the name of a column. It uses only the standard library, since programs that import the package
// model would otherwise need another module.
func hashOf(name []byte) uint64 {
	sum := sha256.Sum256(name)
	return binary.LittleEndian.Uint64(sum[:])
}
