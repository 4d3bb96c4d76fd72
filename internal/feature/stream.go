package feature

import (
	"slices"

	"parley/internal/job"
)

// WithQuality returns a saved Transform with the allowed ranges and labels of q, which may be nil, in place of those that
// it was fitted with. columns are those of the data. The error is Invalid.
func WithQuality(saved []byte, q *job.Quality, columns []string) ([]byte, error) {
	if saved == nil {
		return nil, nil
	}
	t := new(Transform)
	if err := t.UnmarshalJSON(saved); err != nil {
		return nil, err
	}
	c := newCompiler(Spec{Quality: q}, columns, &Plan{sparse: t.sparse})
	if t.sparse {
		c.refuseColumns()
	}
	c.quality()
	wanted := &c.plan.recipe
	if c.err() != nil || slices.Equal(t.recipe.Ranges, wanted.Ranges) && slices.Equal(t.recipe.Labels, wanted.Labels) {
		return saved, c.err()
	}
	t.recipe.Ranges = wanted.Ranges
	t.recipe.Labels = wanted.Labels
	return t.MarshalJSON()
}

// Numbers calls visit for each numeric feature and the offset, with its column in the data and in the model, and with
// the value that the number 0 becomes.
func (t *Transform) Numbers(visit func(name string, column uint32, zero float32)) {
	for i := range t.blocks {
		b, f := &t.blocks[i], &t.recipe.Features[i]
		if f.Kind == numeric {
			visit(f.Column, t.numberColumn(i), float32(b.value(f, 0)))
		}
	}
	if t.recipe.Offset != "" {
		visit(t.recipe.Offset, uint32(t.columns-1), 0)
	}
}
