package survey

import (
	"context"
	"math"
	"strconv"

	"parley/datashard"
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// SparseStats describe a dataset of sparse rows.
type SparseStats struct {
	Columns  int64   `json:"columns"` // up to the largest that occurs; all of a hashed format
	Used     int64   `json:"used"`    // columns that occur
	Hashed   bool    `json:"hashed"`
	Nonzeros int64   `json:"nonzeros"`
	Density  float64 `json:"density"` // share of all cells
	// MinRow, MeanRow and MaxRow are the nonzeros of a row.
	MinRow  int64   `json:"min_row"`
	MeanRow float64 `json:"mean_row"`
	MaxRow  int64   `json:"max_row"`
	// Least and Most are the range of the values, or 0 if there are none.
	Least float64 `json:"least"`
	Most  float64 `json:"most"`
	// Labels are the labels, PerRow the nonzeros of a row.
	Labels Column `json:"labels"`
	PerRow Column `json:"per_row"`
}

// sparseAccumulator accumulates the statistics of sparse rows.
type sparseAccumulator struct {
	out     SparseStats
	seen    []uint64       // bit set of columns
	profile *profile.Table // of two columns: the labels, and the nonzeros of each row
	binding feature.Binding
	in      profile.Counter
	text    []byte
	sketch  *sparseSketch
	means   *screening.LabelMeans
}

// profileSparse profiles sparse rows unit by unit. Fit first finds a unit's bad rows, which are quarantined so that the
// others can be loaded, from the cache if Fit had room to keep them.
func (s *Survey) profileSparse(ctx context.Context, d *datashard.Scanner, loader *datashard.Loader) error {
	m := loader.Manifest()
	fitter, err := d.Fitter(ctx, m)
	if err != nil {
		return err
	}
	names := []string{"label", "nonzeros"}
	sums := sparseAccumulator{profile: newProfile(names, coltype.Profile{}, m.Rows)}
	sums.binding = (&feature.Config{Rules: feature.Rules}).Bind(names)
	s.sketch, s.means = new(sparseSketch), screening.NewLabelMeans()
	sums.sketch, sums.means = s.sketch, s.means
	sums.out.Least, sums.out.Most = math.Inf(1), math.Inf(-1)
	for n := range m.FitUnits() {
		unit := plan.Unit{Number: n}
		part, err := fitter.Fit(ctx, unit, math.MaxInt64)
		if err != nil {
			return err
		}
		if len(part.Bad) > 0 {
			with := *m
			for _, b := range part.Bad {
				s.addBad(b)
				with.Bad = append(with.Bad, b.Row)
			}
			loader, err = d.Loader(ctx, &with, nil)
			if err != nil {
				return err
			}
			m = &with
		}
		for _, shard := range unit.FitShards(m) {
			rows, err := loader.Load(ctx, shard.ID, nil)
			if err != nil {
				return err
			}
			sums.add(rows, m)
		}
	}
	s.Sparse = sums.finish(m)
	return nil
}

func (s *sparseAccumulator) add(rows *batch.CSR, m *plan.Manifest) {
	b := table.Batch{Columns: []table.Column{{Kind: table.Text}, {Kind: table.Number}}}
	for i := range rows.Rows() {
		if m.IsBad(rows.FirstRow + int64(i)) {
			continue
		}
		from, to := rows.Offsets[i], rows.Offsets[i+1]
		s.sketch.add(rows.Columns[from:to], rows.Values[from:to])
		s.text = appendLabel(s.text[:0], rows.Labels[i], m.Classes)
		b.Columns[0].AddText(s.text)
		b.Columns[1].AddNumber(float64(to - from))
		b.Rows++
		s.out.Nonzeros += int64(to - from)
		for j, column := range rows.Columns[from:to] {
			s.note(column)
			x := float64(rows.Values[int(from)+j])
			s.out.Least, s.out.Most = min(s.out.Least, x), max(s.out.Most, x)
			s.means.Add(uint64(column), x)
		}
		s.means.EndRow(float64(rows.Labels[i]))
	}
	s.in.Start(&b, &s.binding)
	s.profile.Add(&s.in, func(row int) int64 { return rows.FirstRow + int64(row) })
}

// appendLabel appends the name of a class, or the number. Integers get no exponent, so that they are profiled as
// integers.
func appendLabel(dst []byte, x float32, classes []string) []byte {
	if len(classes) > 0 {
		return append(dst, classes[int(x)]...)
	}
	if whole := int64(x); float32(whole) == x && -1e15 < x && x < 1e15 {
		return strconv.AppendInt(dst, whole, 10)
	}
	return strconv.AppendFloat(dst, float64(x), 'g', -1, 32)
}

// note records that a column occurs.
func (s *sparseAccumulator) note(column uint32) {
	word, bit := int(column/64), uint64(1)<<(column%64)
	if word >= len(s.seen) {
		s.seen = append(s.seen, make([]uint64, word+1+word/2-len(s.seen))...)
	}
	if s.seen[word]&bit == 0 {
		s.seen[word] |= bit
		s.out.Used++
		s.out.Columns = max(s.out.Columns, int64(column)+1)
	}
}

func (s *sparseAccumulator) finish(m *plan.Manifest) *SparseStats {
	out := s.out
	out.Hashed = m.Hashed
	out.Columns = max(out.Columns, m.Columns)
	column := func(i int) Column {
		typed := &profile.TypedColumn{Column: coltype.Column{Name: s.binding.Names[i], Position: i}}
		return newCountedColumn(s.profile, i, typed, m.Rows).column()
	}
	out.Labels, out.PerRow = column(0), column(1)
	if out.Nonzeros == 0 {
		out.Least, out.Most = 0, 0
	}
	if n := out.PerRow.Numbers; n != nil {
		out.MinRow, out.MeanRow, out.MaxRow = int64(n.Min), float64(out.Nonzeros)/float64(s.sketch.rows), int64(n.Max)
		out.Density = out.MeanRow / float64(max(1, out.Columns))
	}
	return &out
}
