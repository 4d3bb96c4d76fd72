package kind

import (
	"cmp"
	"slices"

	"parley/internal/usermodel"
)

// namedTensors returns the tensors of a user's model. Its rows do not select parameters by their columns, so all keys are
// in the tail. The empty tensor gives the layout the width 1, by which other code divides.
func namedTensors(s ModelSizes) []Tensor {
	none := columnWeights("", 0)
	return append([]Tensor{none}, s.Named...)
}

// Section is a run of consecutive keys of a user's model that the servers treat alike.
type Section struct {
	Tensors []Tensor
	// Width is the number of keys in a row if the tensors are tables, and otherwise 0.
	Width int
	// Role is that of dense tensors, and usermodel.Parameter for tables.
	Role usermodel.Role
}

// Keys returns the number of its keys.
func (s *Section) Keys() (n int) {
	for i := range s.Tensors {
		n += s.Tensors[i].Elements()
	}
	return n
}

// Sections returns the keys of a user's model in their order: the tables of each width, the trained parameters, the buffers
// and the frozen tensors. Tables of one width share a section, since every further range costs messages in each round.
// Among the parameters, matrices precede the vectors, because only the keys up to there are regularized.
func Sections(m *usermodel.Module) (sections []Section) {
	add := func(t Tensor, width int, role usermodel.Role) {
		if n := len(sections); n == 0 || sections[n-1].Width != width || sections[n-1].Role != role {
			sections = append(sections, Section{Width: width, Role: role})
		}
		last := &sections[len(sections)-1]
		last.Tensors = append(last.Tensors, t)
	}
	byWidth := func(a, b usermodel.Table) int { return cmp.Compare(a.Width, b.Width) }
	for _, t := range slices.SortedStableFunc(slices.Values(m.Tables), byWidth) {
		add(Tensor{Name: t.TensorName(), Shape: []int64{m.TableRows(t.Name), int64(t.Width)}}, t.Width, usermodel.Parameter)
	}
	matricesFirst := func(a, b usermodel.Tensor) int { return cmp.Compare(min(len(b.Shape), 2)/2, min(len(a.Shape), 2)/2) }
	dense := slices.SortedStableFunc(slices.Values(m.Tensors), matricesFirst)
	for _, role := range []usermodel.Role{usermodel.Parameter, usermodel.Buffer, usermodel.Frozen} {
		for _, t := range dense {
			if t.Role == role {
				add(Tensor{Name: t.Name, Shape: append([]int64{}, t.Shape...), Untrained: role != usermodel.Parameter}, 0, role)
			}
		}
	}
	return sections
}

// ModuleTensors returns ModelSizes.Named in the order of the keys. m may be nil.
func ModuleTensors(m *usermodel.Module) (tensors []Tensor) {
	if m == nil {
		return nil
	}
	for _, s := range Sections(m) {
		tensors = append(tensors, s.Tensors...)
	}
	return tensors
}
