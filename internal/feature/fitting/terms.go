package fitting

import (
	"parley/internal/feature/profile"
	"parley/internal/numeric/stats"
	"parley/internal/process/panics"
	"parley/internal/text"
)

func (f *Fit) addDocuments(in *profile.Counter) {
	if len(f.binding.Documents.Columns) == 0 || f.terms == nil {
		return
	}
	for row, bad := range in.Bad {
		if !bad {
			f.terms.AddFields(f.binding.Documents.Of(&in.Parser, row))
		}
	}
}

// Terms returns the counts of the terms, or nil without data.text.
func (f *Fit) Terms() *text.Counter { return f.terms }

// The terms of text are merged in the same partitions as the categories, where they have a section of their own.

// TermsRecur reports whether the plan counts terms of which different rows share most, so that merging shrinks them.
// The head of a stream is too short for that.
func (p *Plan) TermsRecur() bool { return p.terms != nil && p.terms.TermsRecur() && !p.spec.Stream }

// detachTerms removes the terms from f if they recur, and returns the first section of each partition.
func (f *Fit) detachTerms() [][]byte {
	encoded := make([][]byte, CategoryPartitions)
	if f.plan.TermsRecur() {
		for p, terms := range f.terms.Detach(CategoryPartitions) {
			encoded[p] = encodeTerms(terms).Encoded()
		}
	}
	return encoded
}

// encodeTerms returns an encoder that has a section with the terms, unless they are nil.
func encodeTerms(terms *text.Counter) *stats.Codec {
	c := stats.NewEncoder(nil)
	if terms != nil {
		s := partitionSection{terms: panics.Must(terms.MarshalBinary())} // valid options always marshal
		s.code(c)
	}
	return c
}

func (r *CategoryReducer) addTerms(encoded []byte, test bool) error {
	terms := new(text.Counter)
	if err := terms.UnmarshalBinary(encoded); err != nil {
		return err
	}
	if sum := r.terms[bit(test)]; sum != nil {
		return sum.Merge(terms)
	}
	r.terms[bit(test)] = terms
	return nil
}

func (f *Fit) attachTerms(encoded []byte) error {
	terms := new(text.Counter)
	if err := terms.UnmarshalBinary(encoded); err != nil || f.terms == nil {
		return errDamaged
	}
	f.terms.Attach(terms)
	return nil
}
