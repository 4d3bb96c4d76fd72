package feature

import (
	"slices"

	"parley/internal/usermodel"
)

// ForMethod returns the Transform of a user's model with which prediction reads the columns of one of its methods, in
// place of those of forward. Its rows have the same layout.
func (t *Transform) ForMethod(m *usermodel.Method) *Transform {
	def := t.def
	def.Config.Inputs = slices.Clone(def.Config.Inputs)
	for i := range def.Config.Inputs {
		in := &def.Config.Inputs[i]
		in.Input = m.View(in.Input)
	}
	return new(Transform).set(def, t.layout)
}
