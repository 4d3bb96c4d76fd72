package artifact

import (
	"io"
	"slices"

	"parley/internal/plan/scaling"
)

// Centers returns the values that the earlier model subtracts from its columns, with the new model's column numbers.
func (b *WarmStart) Centers() (centers []scaling.Center) {
	for _, c := range b.model.Centers {
		column := int64(c.Column) - b.shift
		if b.sources != nil {
			column = int64(slices.Index(b.sources, int32(c.Column)))
		}
		if 0 <= column && column < b.layout.Columns {
			centers = append(centers, scaling.Center{Column: uint32(column), Value: c.Value})
		}
	}
	return ConvertCenters(centers, b.units)
}

// ConvertCenters returns the centers of an earlier model for columns in other units, whose weights are multiplied by
// the factors of these units. It may change centers.
func ConvertCenters(centers []scaling.Center, units []ColumnUnit) []scaling.Center {
	own := len(centers)
	for _, u := range units {
		// Factor·value + Shift - center is Factor·(value - (center - Shift)/Factor).
		i := slices.IndexFunc(centers[:own], func(c scaling.Center) bool { return c.Column == u.Column })
		if i < 0 {
			i = len(centers)
			centers = append(centers, scaling.Center{Column: u.Column})
		}
		centers[i].Value = (centers[i].Value - u.Shift) / u.Factor
	}
	return centers
}

// DenseCenters returns a center for each column, or nil if the model has none.
func (m *Model) DenseCenters() []float32 {
	if len(m.Centers) == 0 {
		return nil
	}
	dense := make([]float32, m.Columns)
	for _, c := range m.Centers {
		dense[c.Column] = float32(c.Value)
	}
	return dense
}

// foldCenters subtracts weight·center of each centered column from the biases, so that the weights apply to uncentered
// rows. The biases are float64, since these terms can be large.
func (l *Linear) foldCenters(centers []scaling.Center) error {
	var weight [1]float32
	for k := range l.Bias {
		for _, c := range centers {
			if err := l.params.ReadFloat32(weight[:], "weights", int64(k)*l.columns+int64(c.Column)); err != nil {
				return err
			}
			l.Bias[k] -= float64(float64(weight[0]) * c.Value)
		}
	}
	return nil
}

// WriteWithCenters writes the parameter file with one more tensor, centers [columns].
func (m *Model) WriteWithCenters(dst io.Writer) error {
	params, err := m.Params()
	if err != nil {
		return err
	}
	defer params.Close()
	tensors := append(slices.Clone(m.Tensors), Tensor{Name: "centers", DType: Float32, Shape: []int64{m.Columns}})
	slices.SortFunc(tensors, compareTensors)
	w, err := NewWriter(dst, tensors)
	if err != nil {
		return err
	}
	for _, t := range tensors {
		var values []float32
		if t.Name == "centers" {
			values = m.DenseCenters()
		} else if values, err = params.Float32(t.Name); err != nil {
			return err
		}
		if err := w.Float32(values); err != nil {
			return err
		}
	}
	_, err = w.Close()
	return err
}
