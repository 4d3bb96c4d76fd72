package artifact

import "parley/internal/param"

// IsAdditive reports whether m has the effects of curves and pairs, beside its weights.
func (m *Model) IsAdditive() bool { return m.Sizes().Effects > 0 }

// RefuseAdditive returns an Invalid error for an additive model, of which something is not possible.
func (m *Model) RefuseAdditive(what, instead string) error {
	if !m.IsAdditive() {
		return nil
	}
	return param.Errorf(param.Invalid, "%s, and this is an additive model, with curves: %s", what, instead)
}
