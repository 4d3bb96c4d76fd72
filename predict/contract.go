package predict

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/rows/table"
)

// inputContract is the input format that clients rely on. A new model version inherits it from the version
// that it replaces.
type inputContract struct {
	order       []string // the fields that positional values stand for
	required    int      // how many of these fields make features; the exposure may follow them
	width       int      // the length of a sparse row that is sent as a full list, with its zeros
	fileColumns []string
	sent        map[string]feature.Input // the fields that clients send, without their lists of known categories

	// The rest is set by InheritContract.
	added         map[string]bool // the fields in sent that came after the first version, so that clients may omit them
	newFields     map[string]int  // for those of them that this version reads, an index in Schema.Inputs
	vectorLengths map[string]int  // of the vectors that clients send
}

// newInputContract returns the contract of a model that replaces no other. fileColumns are the column names of the
// training data, if that had no header.
func newInputContract(inputs []feature.Input, columns int, fileColumns []string) inputContract {
	c := inputContract{width: columns, fileColumns: fileColumns, sent: map[string]feature.Input{},
		added: map[string]bool{}}
	for _, in := range inputs {
		if in.MakesFeatures() {
			c.required++
		}
		if !in.Optional {
			in.Known = nil
			c.order, c.sent[in.Name] = append(c.order, in.Name), in
		}
	}
	inFile := table.NewIndex(fileColumns)
	slices.SortStableFunc(c.order[:c.required], func(a, b string) int { return inFile.Of(a) - inFile.Of(b) })
	return c
}

// Order returns the fields that positional values stand for. The caller must not change it.
func (c *inputContract) Order() []string { return c.order }

// FileColumns returns all columns of the training data if that had no header, and else nil.
func (c *inputContract) FileColumns() []string { return c.fileColumns }

// InheritContract prepares a model to replace another one, so that positional values keep their meaning. The
// error says why the model is incompatible with the old one's clients. A model that only needs further fields is
// compatible, and NewFields then lists them. InheritContract must be called before m is used.
func (m *Model) InheritContract(old *Model) error {
	shared := min(m.names.Len(), old.names.Len())
	exposure, oldExposure := columnName(m.Job.Data.Exposure), columnName(old.Job.Data.Exposure)
	offset, oldOffset := columnName(m.Job.Data.Offset), columnName(old.Job.Data.Offset)
	switch {
	case m.DescribeOutput() != old.DescribeOutput():
		return fmt.Errorf("it predicts %s, but the served model predicts %s", m.DescribeOutput(), old.DescribeOutput())
	case m.Output == Class && !slices.ContainsFunc(m.Classes, func(c string) bool { return slices.Contains(old.Classes, c) }):
		return fmt.Errorf("it has none of the served model's classes, such as %q", old.Classes[0])
	case m.DescribeInput() != old.DescribeInput():
		return fmt.Errorf("it expects %s, but the served model expects %s", m.DescribeInput(), old.DescribeInput())
	case exposure != oldExposure:
		return fmt.Errorf("its exposure field is %q, but the served model's is %q", exposure, oldExposure)
	case offset != oldOffset:
		return fmt.Errorf("its offset field is %q, but the served model's is %q", offset, oldOffset)
	case m.words != nil && !slices.EqualFunc(m.names.List()[:shared], old.names.List()[:shared], bytes.Equal):
		return errors.New("its vocabulary has different word ids than the served model's")
	}
	vectorLengths, err := m.inheritVectorLengths(old)
	if err != nil {
		return err
	}
	added, err := m.checkInputs(old)
	if err != nil {
		return err
	}
	m.inputContract = old.inputContract
	m.vectorLengths = vectorLengths
	m.addFields(added)
	return nil
}

// checkInputs returns an error if an input would break the clients of the old model. Otherwise it returns the inputs
// that no earlier version had.
func (m *Model) checkInputs(old *Model) (added []feature.Input, err error) {
	hasOldField := false
	for _, in := range m.Inputs {
		sent, isSent := old.sent[in.Name]
		switch {
		case !in.MakesFeatures():
		case isSent && sent.MakesFeatures() && !old.added[in.Name]:
			hasOldField = true
		case m.transform == nil || m.Sparse || m.transform.RefusesMissing(in.Name):
			return nil, fmt.Errorf("it requires the field %q, which the served model does not, and cannot take a "+
				"missing value in it", in.Name)
		case !isSent:
			added = append(added, in)
		}
		if err := old.check(in); err != nil {
			return nil, err
		}
	}
	if first := m.Inputs[0]; !hasOldField && !first.Optional { // all rows of old clients would get one prediction
		return nil, fmt.Errorf("it requires the field %q, and reads none of those that clients must send", first.Name)
	}
	return added, m.checkNesting(added, old)
}

// check returns an error if an input of a new model is a number, time or list that clients send with another type or format.
func (c *inputContract) check(in feature.Input) error {
	switch sent, ok := c.sent[in.Name]; {
	case !ok:
	case in.Type != "number" && in.Type != "time" && in.Type != listType && sent.Type != listType: // any single value can be read as a category
	case in.Type != sent.Type:
		return fmt.Errorf("its field %q has type %s, but in the served model it has type %s", in.Name, in.Type, sent.Type)
	case in.Written != sent.Written:
		return fmt.Errorf("its field %q has a different format than in the served model", in.Name)
	}
	return nil
}

// checkNesting returns an error if an added input needs an object or a vector where clients send a single value, or
// the reverse. A model that reads both a and a.b has seen such rows, and accepts them.
func (m *Model) checkNesting(added []feature.Input, old *Model) error {
	if len(added) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(old.sent)) {
		if m.Reads([]byte(name)) {
			continue
		}
		for _, in := range added {
			if strings.HasPrefix(in.Name, name+".") || strings.HasPrefix(name, in.Name+".") {
				return fmt.Errorf("its field %q conflicts with the served model's field %q", in.Name, name)
			}
		}
	}
	return nil
}

// inheritVectorLengths returns the lengths of the vectors of all versions. It is an error if one of them has changed,
// since a vector of another length makes a bad row.
func (m *Model) inheritVectorLengths(old *Model) (map[string]int, error) {
	lengths := old.vectorsOfInputs()
	maps.Copy(lengths, old.vectorLengths)
	own := m.vectorsOfInputs()
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if sent, ok := lengths[name]; ok && sent != own[name] {
			return nil, fmt.Errorf("its vector %q has %d elements, but the served model's has %d", name, own[name], sent)
		}
	}
	maps.Copy(lengths, own)
	return lengths, nil
}

// vectorsOfInputs returns the lengths of the vectors that the model reads.
func (s *Schema) vectorsOfInputs() map[string]int {
	lengths := map[string]int{}
	for _, in := range s.Inputs {
		if field := s.fieldOf(in); field != in.Name {
			lengths[field] = s.transform.VectorLength(field)
		}
	}
	return lengths
}

// fieldOf returns the name under which clients send an input: its own, or that of the vector that it is an element of.
func (s *Schema) fieldOf(in feature.Input) string {
	if vector := table.VectorOf(in.Name); s.transform.VectorLength(vector) > 0 {
		return vector
	}
	return in.Name
}

// addFields extends an inherited contract by some inputs, and lets requests lack all that older clients need not send.
func (s *Schema) addFields(added []feature.Input) {
	s.sent = maps.Clone(s.sent) // the old version is still in use
	s.added = maps.Clone(s.added)
	for _, in := range added {
		in.Known = nil
		s.sent[in.Name] = in
		s.added[in.Name] = true
	}
	s.newFields = map[string]int{}
	for i := range s.Inputs {
		in := &s.Inputs[i]
		in.Rare = in.Rare || s.added[in.Name] || s.sent[in.Name].Rare
		if s.added[in.Name] && !in.Optional {
			s.newFields[s.fieldOf(*in)] = i
		}
	}
}

// IsNew reports whether an input is one that the first version did not have.
func (c *inputContract) IsNew(name string) bool { return c.added[name] }

// NewFields returns the sorted names of the fields that the model reads and its first version did not. Where a row
// lacks one, it is a missing value. A vector is one field.
func (c *inputContract) NewFields() []string { return slices.Sorted(maps.Keys(c.newFields)) }

// CountLacking calls count for each of the schema's NewFields, with the number of rows that have lacked it. A row with
// an explicit missing value does not lack the field.
func (r *RowEncoder) CountLacking(count func(field string, rows int)) {
	for field, input := range r.schema.newFields {
		count(field, r.fields.lacking[input])
	}
}
