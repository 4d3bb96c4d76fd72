package datastats

import (
	"encoding/json"
	"slices"

	"parley/internal/feature/fitting"
	"parley/internal/plan"
	"parley/internal/text/lexicon"
)

func lexiconOptions(s fitting.Spec) lexicon.Options {
	return lexicon.Options{Text: s.Text, Rules: s.Rules, Supervised: s.Target != fitting.NoTarget}
}

// AfterSurvey returns the manifest for another pass over the training rows if the pass over m has only collected the
// term counts from which stop words, stems and phrases are chosen. Otherwise it returns nil, and Train may be called.
func (f *Collector) AfterSurvey(m *plan.Manifest) (*plan.Manifest, error) {
	t, counts := f.spec.Text, f.total().Terms()
	if counts == nil || counts.Lexicon() == nil || counts.Lexicon().Pending == "" {
		return nil, nil
	}
	l, err := lexicon.Next(lexiconOptions(f.spec), counts)
	if err != nil {
		return nil, err
	}
	f.languages = l.Languages
	if len(t.Field) <= 1 && f.spec.Hash == nil && slices.Equal(t.NGrams, []int{1, 1}) && counts.Adopt(l) {
		return nil, nil
	}
	next := *m
	next.Languages = l.Languages
	next.Lexicon, err = json.Marshal(l)
	return &next, err
}
