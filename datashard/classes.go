package datashard

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"parley/datashard/format/bow"
	"parley/internal/feature"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/rows/table"
)

// numberLabel returns a function that converts a label from a separate label file to a number, or
// says why it cannot; nil if the labels are numeric already. Classes are numbered from 0 in the
// order of d.classes, which is that of the training data.
func (d *decoder) numberLabel(ctx context.Context) (func(dst, label []byte) ([]byte, string), error) {
	if rule := d.policy.Spec.Label; rule != nil {
		return func(dst, label []byte) ([]byte, string) {
			value, ok := rule.Map[string(label)]
			if ok {
				d.matched.Store(string(label), true)
			} else {
				value, ok = rule.Map["*"]
			}
			if !ok {
				return dst, fmt.Sprintf("label %s is not in data.label.map: add it, or add * for all other labels", table.Quote(label))
			}
			return strconv.AppendFloat(dst, value, 'g', -1, d.policy.labelBits()), ""
		}, nil
	}
	path := cmp.Or(d.classFile, d.labels)
	if !job.HasVocabFile(d.stored.name) {
		return nil, nil
	}
	err := d.openSidecar(ctx, path, func(r io.Reader, name string) (err error) {
		if d.policy.Evaluation {
			d.classes = d.policy.Fitted.Classes
			return nil
		}
		if d.classes, err = bow.ReadClasses(r, name); err != nil {
			return err
		}
		earlier, err := feature.UnpackEarlier(d.policy.Spec.Earlier)
		d.classes = earlier.Classes(d.classes)
		return err
	})
	if d.classes == nil {
		return nil, err
	}
	return func(dst, label []byte) ([]byte, string) {
		i, ok := slices.BinarySearch(d.classes, string(label))
		if !ok && (d.policy.Spec.Target != fitting.NoTarget || d.policy.Evaluation) { // test data may have new classes
			i, ok = feature.UnseenClass, true
		}
		if !ok {
			return dst, fmt.Sprintf("label %s is not one of the %d classes of the training data", table.Quote(label), len(d.classes))
		}
		return strconv.AppendInt(dst, int64(i), 10), ""
	}, nil
}

// unmatchedKeys returns the keys of data.label.map that no line of the file of labels has.
func (d *decoder) unmatchedKeys() []string {
	rule := d.policy.Spec.Label
	if rule == nil || d.labels == "" {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(rule.Map)), func(key string) bool {
		_, matched := d.matched.Load(key)
		return matched || key == "*"
	})
}
