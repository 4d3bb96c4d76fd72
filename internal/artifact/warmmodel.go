package artifact

import (
	"bytes"
	"path/filepath"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// Earlier describes the columns and labels of m for a warm start. The error is param.Corrupt for
// files that were changed.
func (m *Model) Earlier() (e *feature.WarmStartModel, err error) {
	e = &feature.WarmStartModel{Columns: m.Columns, ZeroBased: m.ZeroBased, Labels: m.Labels, LabelNames: m.LabelNames, Clip: m.Clip,
		FixedFields: m.Layout().Tensor("embeddings") != nil}
	if hash := m.Files[TransformFile]; hash != "" {
		if err := verifyFile(filepath.Join(m.dir, TransformFile), hash); err != nil {
			return nil, param.Errorf(param.Corrupt, "%w", err)
		}
	}
	if e.Transform, err = m.Transform(); err != nil {
		return nil, err
	}
	if e.Additive, err = m.additive(e.Transform); err != nil {
		return nil, err
	}
	if t := e.Transform; t != nil {
		e.LabelCodes, e.LabelOffset = t.LabelCodes(), t.LabelOffset()
		if !t.TakesSparse() {
			return e, nil
		}
	}
	words, err := m.ColumnNames()
	e.Words = buffer.Map(words.List(), func(word []byte) string { return string(word) })
	return e, err
}

// otherSuffix ends the name of the column that the rare values of a category share.
const otherSuffix = "=(other)"

// SourcesOf returns, for each column name of a new model, the index of the earlier model's column that initializes it,
// or -1. Repeated names, such as a column and a term that are spelled alike, are matched in order. A new value of a
// categorical feature starts from the feature's column for rare values, which the earlier model used for it.
func SourcesOf(names, earlier [][]byte) []int32 {
	first, next := make(map[string]int32, len(earlier)), make([]int32, len(earlier))
	others := map[string]int32{} // by the name of the feature
	for i := len(earlier) - 1; i >= 0; i-- {
		next[i] = first[string(earlier[i])] - 1
		first[string(earlier[i])] = int32(i) + 1 // plus 1, so that a missing name gives -1 below
		if name, ok := bytes.CutSuffix(earlier[i], []byte(otherSuffix)); ok {
			others[string(name)] = int32(i)
		}
	}
	sources := make([]int32, len(names))
	for j, name := range names {
		sources[j] = first[string(name)] - 1
		if sources[j] >= 0 {
			first[string(name)] = next[sources[j]] + 1
		} else if of, _, ok := bytes.Cut(name, []byte("=")); ok {
			if i, ok := others[string(of)]; ok {
				sources[j] = i
			}
		}
	}
	return sources
}
