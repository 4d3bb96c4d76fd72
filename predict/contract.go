package predict

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/rows/table"
)

// inputContract is the input format that clients rely on. A new model version inherits it from the version
// that it replaces.
type inputContract struct {
	order       []string // the fields that positional values stand for
	required    int      // how many of these fields a row must have; the exposure may follow them
	width       int      // the length of a sparse row that is sent as a full list, with its zeros
	fileColumns []string
	sent        map[string]feature.Input // the fields that clients send, without their lists of known categories
}

// newInputContract returns the contract of a model that replaces no other. fileColumns are the column names of the
// training data, if that had no header.
func newInputContract(inputs []feature.Input, columns int, fileColumns []string) inputContract {
	c := inputContract{width: columns, fileColumns: fileColumns, sent: map[string]feature.Input{}}
	for _, in := range inputs {
		if !in.Optional {
			c.required++
		}
		if !in.Optional || in.Exposure {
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
// error says why the model is incompatible with the old one's clients. It must be called before m is used.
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
	for _, in := range m.Inputs {
		if err := old.check(in); err != nil {
			return err
		}
	}
	m.inputContract = old.inputContract
	return nil
}

// check returns an error if an input of a new model would break the served model's clients: it is required although
// they need not send it, or it is a number or time that they send with another type or format.
func (c *inputContract) check(in feature.Input) error {
	switch sent, ok := c.sent[in.Name]; {
	case !in.Optional && (!ok || sent.Optional):
		return fmt.Errorf("it requires the field %q, which the served model does not", in.Name)
	case !ok || in.Type != "number" && in.Type != "time": // any value can be read as a category
	case in.Type != sent.Type:
		return fmt.Errorf("its field %q has type %s, but in the served model it has type %s", in.Name, in.Type, sent.Type)
	case in.Written != sent.Written:
		return fmt.Errorf("its field %q has a different format than in the served model", in.Name)
	}
	return nil
}
