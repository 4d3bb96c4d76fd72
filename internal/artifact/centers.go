package artifact

import "parley/internal/scaling"

// Centers returns those of the earlier model, by the columns of the new one.
func (b *Beginning) Centers() (centers []scaling.Center) {
	for _, c := range b.model.Centers {
		if column := int64(c.Column) - b.shift; 0 <= column && column < b.layout.Columns {
			centers = append(centers, scaling.Center{Column: uint32(column), Value: c.Value})
		}
	}
	return centers
}
