// Package record is the codec for the state of solvers, in checkpoints and in messages. A record is a sequence of
// float64s without names or types, each stored as two float32 words (linalg.AppendWords). A solver keeps its state
// in ordinary typed variables, and lists them once, in the order of the record, as Fields.
package record

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"parley/internal/linalg"
)

// Fields lists the variables of a record. An element is a *float64, a *bool, a pointer to an integer type, a
// []float64, []float32 or []bool of the final length, or nested Fields. The order is part of a stored format. Two float32s
// take the place of one float64.
type Fields []any

// each visits the elements in order, with nested Fields and []bool expanded.
func (f Fields) each(visit func(field any)) {
	for _, field := range f {
		switch field := field.(type) {
		case Fields:
			field.each(visit)
		case []bool:
			for i := range field {
				visit(&field[i])
			}
		default:
			visit(field)
		}
	}
}

// Len returns the number of float64s in the record, which is half the number of its words.
func (f Fields) Len() (n int) {
	f.each(func(field any) {
		switch field := field.(type) {
		case []float64:
			n += len(field)
		case []float32:
			n += (len(field) + 1) / 2
		default:
			n++
		}
	})
	return n
}

// Append appends the words of the record.
func (f Fields) Append(words []float32) []float32 {
	words = slices.Grow(words, 2*f.Len())
	f.each(func(field any) {
		if vector, ok := field.([]float32); ok {
			words = append(append(words, vector...), make([]float32, len(vector)%2)...)
		} else {
			words = linalg.AppendWords(words, values(field))
		}
	})
	return words
}

func values(field any) []float64 {
	switch field := field.(type) {
	case []float64:
		return field
	case *float64:
		return []float64{*field}
	case *bool:
		if *field {
			return []float64{1}
		}
		return []float64{0}
	}
	return []float64{float64(reflect.ValueOf(field).Elem().Int())}
}

// Decode sets the variables from the words of a record. It fails if the length is wrong, or if a value does not
// fit the type of its variable.
func (f Fields) Decode(words []float32) (err error) {
	if len(words) != 2*f.Len() {
		return fmt.Errorf("%d words of solver state, not %d", len(words), 2*f.Len())
	}
	f.each(func(field any) {
		switch vector := field.(type) {
		case []float64:
			linalg.FromWords(vector[:0], words[:2*len(vector)])
		case []float32:
			copy(vector, words)
		default:
			err = cmp.Or(err, set(field, linalg.FromWords(nil, words[:2])[0]))
		}
		words = words[2*Fields{field}.Len():]
	})
	return err
}

// Cut decodes the record at the start of words, and returns the words that follow it.
func (f Fields) Cut(words []float32) (rest []float32, err error) {
	n := min(len(words), 2*f.Len())
	return words[n:], f.Decode(words[:n])
}

func set(field any, x float64) error {
	switch field := field.(type) {
	case *float64:
		*field = x
		return nil
	case *bool:
		*field = x != 0
	default:
		reflect.ValueOf(field).Elem().SetInt(int64(x))
	}
	if values(field)[0] != x {
		return fmt.Errorf("the solver state has %v in place of an integer or a boolean", x)
	}
	return nil
}
