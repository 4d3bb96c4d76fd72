package decoder

import (
	"cmp"
	"context"
	"fmt"
	"io"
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
func (d *Decoder) numberLabel(ctx context.Context) (func(dst, label []byte) ([]byte, string), error) {
	if rule := d.Policy.Spec.Label; rule != nil {
		return func(dst, label []byte) ([]byte, string) {
			value, ok := rule.Map[string(label)]
			d.mapped.Store(string(label), true)
			if !ok {
				value, ok = rule.Map["*"]
			}
			if !ok {
				return dst, fmt.Sprintf("label %s is not in data.label.map: add it, or add * for all other labels",
					table.Quote(label))
			}
			return strconv.AppendFloat(dst, value, 'g', -1, d.Policy.LabelBits()), ""
		}, nil
	}
	path := cmp.Or(d.ClassFile, d.Labels)
	if !job.HasVocabFile(d.Stored.Name) {
		return nil, nil
	}
	err := d.openSidecar(ctx, path, func(r io.Reader, name string) (err error) {
		if d.Policy.Evaluation {
			d.Classes = d.Policy.Fitted.Classes
			return nil
		}
		if d.Classes, err = bow.ReadClasses(r, name); err != nil {
			return err
		}
		earlier, err := feature.UnpackEarlier(d.Policy.Spec.Earlier)
		d.Classes = earlier.Classes(d.Classes)
		return err
	})
	if d.Classes == nil {
		return nil, err
	}
	return func(dst, label []byte) ([]byte, string) {
		i, ok := slices.BinarySearch(d.Classes, string(label))
		if !ok && (d.Policy.Spec.Target != fitting.NoTarget || d.Policy.Evaluation) { // test data may have new classes
			i = feature.UnseenClass
			ok = true
		}
		if !ok {
			return dst, fmt.Sprintf("label %s is not one of the %d classes of the training data", table.Quote(label),
				len(d.Classes))
		}
		return strconv.AppendInt(dst, int64(i), 10), ""
	}, nil
}

// MapUse returns how the lines of the file of labels match data.label.map.
func (d *Decoder) MapUse() feature.MapUse {
	rule := d.Policy.Spec.Label
	if rule == nil || d.Labels == "" {
		return feature.MapUse{}
	}
	var labels []string
	for label := range d.mapped.Range {
		labels = append(labels, label.(string))
	}
	return feature.UseOfMap(rule.Map, labels, func(label string) string {
		if _, isKey := rule.Map[label]; isKey {
			return label
		}
		return "*"
	})
}
