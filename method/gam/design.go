package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/basis"
	"parley/internal/rows/batch"
	"parley/internal/storage/rowstore"
)

// design holds training rows in the form that the kernels need, with each row's position on every axis precomputed.
type design struct {
	labels           []float32
	weights, offsets []float64
	places           [][]basis.Place // places[axis][row] is the row's position on the axis
	// plain has the nonzeros of the columns that have ordinary linear weights, which are all but those of numeric axes.
	plain batch.CSR
}

// add appends the rows for which keep is true and whose weight is not 0. curved marks the columns of numeric axes.
func (d *design) add(l *basis.Locator, curved []bool, rows *batch.CSR, keep func(i int) bool) {
	if d.places == nil {
		d.places, d.plain.Offsets = make([][]basis.Place, len(l.Axes)), []uint32{0}
	}
	n := rows.Rows()
	kept := make([]int, 0, n)
	room := max(n, min(2*n, blockRows-d.rows())) // a block usually gets the rows of two shards
	d.labels, d.weights, d.offsets = slices.Grow(d.labels, room), slices.Grow(d.weights, room), slices.Grow(d.offsets, room)
	d.plain.Offsets = slices.Grow(d.plain.Offsets, room)
	plain := 0 // growing by appending would take five times the memory
	for _, c := range rows.Columns {
		if c < l.Columns && !curved[c] {
			plain++
		}
	}
	plain = plain * room / max(1, n)
	d.plain.Columns, d.plain.Values = slices.Grow(d.plain.Columns, plain), slices.Grow(d.plain.Values, plain)
	for i, label := range rows.Labels {
		weight := batch.Weight(rows.Weights, i)
		if weight == 0 || !keep(i) {
			continue
		}
		columns, values, _ := rows.Known(i, int(l.Columns))
		d.labels, d.weights, d.offsets = append(d.labels, label), append(d.weights, weight), append(d.offsets, linalg.WithExposure(0, rows.Exposure, i))
		kept = append(kept, i)
		for j, c := range columns {
			if !curved[c] {
				d.plain.Columns, d.plain.Values = append(d.plain.Columns, c), append(d.plain.Values, values[j])
			}
		}
		d.plain.Offsets = append(d.plain.Offsets, uint32(len(d.plain.Columns)))
	}
	d.locate(l, rows, kept)
}

// locate appends the places of the kept rows, which d otherwise has already. Many rows are located on all cores.
func (d *design) locate(l *basis.Locator, rows *batch.CSR, kept []int) {
	first := d.rows() - len(kept)
	for a := range d.places {
		d.places[a] = slices.Grow(d.places[a], max(len(kept), blockRows-first))[:d.rows()]
	}
	eachSpan(len(kept), func(lo, hi int) {
		places := make([]basis.Place, len(l.Axes))
		for j := lo; j < hi; j++ {
			columns, values, _ := rows.Known(kept[j], int(l.Columns))
			l.Locate(places, columns, values)
			for a, p := range places {
				if p == basis.Nowhere { // a category that only the validation rows of data.split have goes to the last node
					p = basis.Place(l.Axes[a].Nodes()-1) << 24
				}
				d.places[a][first+j] = p
			}
		}
	})
}

// Code implements rowstore.Value.
func (d *design) Code(c *rowstore.Codec) {
	rowstore.Array(c, &d.labels)
	rowstore.Array(c, &d.weights)
	rowstore.Array(c, &d.offsets)
	rowstore.List(c, &d.places, rowstore.Array[basis.Place])
	rowstore.Array(c, &d.plain.Offsets)
	rowstore.Array(c, &d.plain.Columns)
	rowstore.Array(c, &d.plain.Values)
}

func (d *design) rows() int { return len(d.labels) }

// row returns the columns and values of row i of d.plain.
func (d *design) row(i int) ([]uint32, []float32) {
	lo, hi := d.plain.Offsets[i], d.plain.Offsets[i+1]
	return d.plain.Columns[lo:hi], d.plain.Values[lo:hi]
}
