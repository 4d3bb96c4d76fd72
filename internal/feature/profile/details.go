package profile

import (
	"math"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
)

// Details are the statistics of a column that a job does not need.
type Details struct {
	Values  Values
	Numbers Moments // of the cells as the Counter reads them
}

func (d *Details) add(in *Counter, column int, position int64) {
	d.Numbers.AddColumn(in, column)
	d.Values.addColumn(in, column, position)
}

// Moments describes the numbers of a column. Datetimes count as seconds since 1970, on the local clock.
type Moments struct {
	stats.ExactMoments
	Unreadable int64 // the cells that are neither missing nor numbers, including infinities
	Negatives  int64
	Fractions  bool // some number is no integer, or some datetime is not at midnight
}

// AddColumn adds the good rows of a batch.
func (m *Moments) AddColumn(in *Counter, column int) {
	if in.Binding.Readings[column].IsTime() {
		m.addTimes(in, column)
		return
	}
	if d := in.Dense(column); d != nil {
		m.AddDense(d, true)
		for _, x := range d.Values {
			m.see(x, 1)
		}
		return
	}
	counts := in.Count(column)
	m.Missing += counts.Absent
	m.Unreadable += counts.Wrong
	m.AddAll(counts.Values, true)
	for _, v := range counts.Values {
		m.see(v.Value, v.Rows)
	}
}

func (m *Moments) see(x float64, rows int64) {
	m.Negatives += rows * int64(bit(x < 0))
	m.Fractions = m.Fractions || x != math.Trunc(x)
}

func (m *Moments) addTimes(in *Counter, column int) {
	t := in.Times(column)
	for row, state := range t.States {
		switch {
		case in.Bad[row]:
		case state == feature.CellAbsent:
			m.Missing++
		case state == feature.CellWrong:
			m.Unreadable++
		default:
			seconds := t.Values[row].Seconds()
			m.Add(float64(seconds), 1, true)
			m.Fractions = m.Fractions || seconds%cell.SecondsPerDay != 0
		}
	}
}

// Merge adds the numbers of n.
func (m *Moments) Merge(n *Moments) {
	m.ExactMoments.Merge(&n.ExactMoments)
	m.Unreadable += n.Unreadable
	m.Negatives += n.Negatives
	m.Fractions = m.Fractions || n.Fractions
}

// limitMemory stops the columns from counting new values once they have taken too much memory together.
func (t *Table) limitMemory() {
	const mostBytes, leastValues = 128 << 20, 64
	size := 0
	for i := range t.Details {
		size += t.Details[i].Values.bytes()
	}
	for i := 0; size > mostBytes && i < len(t.Details); i++ {
		if v := &t.Details[i].Values; !v.IsLabel {
			v.Most, v.MostNumbers = leastValues, leastValues
		}
	}
}
