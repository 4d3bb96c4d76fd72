package survey

// This file reads the rows of a table into its profile, and into the samples.

import (
	"context"
	"math"
	"slices"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// tableReader profiles the rows of a table, in parts that all cores read.
type tableReader struct {
	survey   *Survey
	profiler Profiler
	loader   *datashard.Loader
	names    []string       // of the columns
	kinds    []cell.Reading // their types in the schema of a typed file
	config   feature.Config // how their cells are read
}

// tablePart is what a tableReader has found in some consecutive rows.
type tablePart struct {
	profile *profile.Table
	trials  *profile.Sample // nil without Profiler.Trials
	hashed  *hashSample
	bad     []plan.BadRow
}

// profileColumns reads the cells of all columns.
func (s *Survey) profileColumns(ctx context.Context, d *datashard.Loader, p Profiler) error {
	r := &tableReader{survey: s, profiler: p, loader: d, names: d.Schema().Columns()}
	r.config = feature.Config{Rules: feature.Rules, Read: map[string]cell.Reading{}}
	if p.Given != nil {
		r.config.Missing = p.Given.Data.Missing
	}
	kinds := d.Schema().KindsWithLevels()
	s.positions = map[string]int{}
	for i, name := range r.names {
		s.positions[name] = i
		r.kinds = append(r.kinds, cell.Reading(kinds[name]))
		if r.kinds[i] == cell.AsTime {
			r.config.Read[name] = cell.AsTime
		}
	}
	all, err := r.readAll(ctx)
	if err != nil {
		return err
	}
	for i := range s.Places {
		place := &s.Places[i]
		if place.File, place.Line, err = d.Place(ctx, place.Row); err != nil {
			return err
		}
	}
	s.sampled, s.trials, s.hashed = all.profile.Sample.Positions(), all.trials, all.hashed
	if err := r.describe(ctx, all.profile); err != nil {
		return err
	}
	s.Decisions = append(s.Decisions, d.Schema().Unread(s.Rows)...)
	return nil
}

// readAll returns the merged parts of all rows, and counts the bad ones.
func (r *tableReader) readAll(ctx context.Context) (*tablePart, error) {
	s, p := r.survey, r.profiler
	all := r.newPart()
	err := r.eachPart(ctx, buffer.Sequence[int](len(r.names)), func() partReader {
		part := r.newPart()
		merge := func() {
			all.profile.Merge(part.profile)
			all.hashed.merge(part.hashed)
			if p.Trials {
				all.trials.Merge(part.trials)
			}
			for _, bad := range part.bad {
				s.addBad(bad)
			}
			p.Progress("profiling", float64(all.profile.Sample.Seen)/float64(s.Rows))
		}
		return partReader{func(in *profile.Counter, first int64) { r.add(part, in, first) }, merge}
	})
	return all, err
}

// newPart returns a part without rows.
func (r *tableReader) newPart() *tablePart {
	s, schema := r.survey, r.loader.Schema()
	settings := coltype.Profile{Commas: schema.Commas(), Locale: coltype.Locale(r.loader.Manifest().Locale)}
	t := newProfile(r.names, settings, s.Rows)
	for i, name := range r.names {
		if r.kinds[i] == cell.AsTime {
			t.Modes[i] = profile.LikelyTimes
		}
		if v := &t.Details[i].Values; r.profiler.Label != "" && name == r.profiler.Label {
			v.IsLabel, v.MostNumbers = true, profile.MostValues
		}
		if s.IsSample() {
			t.Details[i].Values.RunRows = s.Rows / excerpt.Runs
		}
	}
	part := &tablePart{profile: t, hashed: newHashSample(len(r.names), s.Rows)}
	if r.profiler.Trials {
		part.trials = &profile.Sample{Selector: profile.NewSelector(s.trialRows(), s.Rows), CellBytes: math.MaxInt}
	}
	return part
}

// newProfile returns an empty profile with details, for a table with so many rows.
func newProfile(names []string, settings coltype.Profile, rows int64) *profile.Table {
	// Counting each distinct number takes far longer than training spends on it, and tells little about a measurement.
	// So a large table has room for only a few thousand in each column, which then stay in the processor's cache.
	const largeCells, allNumbers, leastNumbers, mostNumbers = 1 << 22, 1 << 17, 256, 2000
	t := profile.NewTable(slices.Repeat([]profile.Mode{profile.Inferred}, len(names)), settings)
	size := profile.SampleRows(profile.LabelRows, len(names))
	t.Sample = &profile.Sample{Selector: profile.NewSelector(size, rows), CellBytes: profile.KeptBytes}
	t.Details = make([]profile.Details, len(names))
	for i, name := range names {
		t.Columns[i].Integers = coltype.ExaminesIntegers(name, i)
		v := &t.Details[i].Values
		v.Most, v.MostNumbers = profile.MostValues, profile.MostValues
		if rows*int64(len(names)) > largeCells && !coltype.IsIDName(name) && !coltype.IsCodeName(name) {
			v.MostNumbers = min(max(allNumbers/len(names), leastNumbers), mostNumbers)
		}
	}
	return t
}

// add adds the batch that in has begun to a part. first is the number of its first row in the table.
func (r *tableReader) add(part *tablePart, in *profile.Counter, first int64) {
	position := func(row int) int64 { return first + int64(row) }
	part.profile.Add(in, position)
	part.hashed.add(in, first)
	if part.trials != nil {
		part.trials.Add(in, position)
	}
	for _, bad := range in.Batch.Bad {
		part.bad = append(part.bad, plan.BadRow{Row: position(bad.Row), Code: bad.Code, Reason: bad.Reason})
	}
	for i := 0; r.profiler.observe != nil && i < len(r.names); i++ {
		r.profiler.observe(r.names[i], in.Column(i), first, in.Bad)
	}
}

// partReader has the work on one part: add gets each of its batches, and merge follows.
type partReader struct {
	add   func(in *profile.Counter, first int64)
	merge func()
}

// eachPart reads some columns of all rows. The parts are read concurrently, but merged one at a time and in their order.
// Their size is fixed, so the result is the same on any number of cores.
func (r *tableReader) eachPart(ctx context.Context, want []int, begin func() partReader) error {
	const shardsPerPart = 32
	p, names := r.profiler, buffer.Gather(nil, r.names, want)
	parts := slices.Collect(slices.Chunk(r.loader.Manifest().Shards, shardsPerPart))
	merged := buffer.Map(parts, func(plan.Shards) chan struct{} { return make(chan struct{}) })
	return parallel.Try(ctx, len(parts), func(ctx context.Context, i int) error {
		part := begin()
		binding, in := r.config.Bind(names), new(profile.Counter)
		err := r.loader.TypedCells(ctx, parts[i], want, func(b *table.Batch, first int64) error {
			if p.Given != nil && p.Given.Data.Unreadable != "refuse" && p.Label != "" { // as the drafted job will
				b.MarkHeaders(names)
			}
			in.Start(b, &binding)
			part.add(in, first)
			return context.Cause(ctx) // a wide table may be cancelled for its memory
		})
		if err != nil {
			return err
		}
		if i > 0 {
			select {
			case <-merged[i-1]:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		part.merge()
		close(merged[i])
		return nil
	})
}

// describe infers the types of the columns, and adds them to the survey.
func (r *tableReader) describe(ctx context.Context, t *profile.Table) error {
	s, schema := r.survey, r.loader.Schema()
	s.typed = &profile.Typed{Columns: make([]profile.TypedColumn, len(r.names)), Sample: t.Sample, Rows: s.Rows, Label: -1}
	counted := make([]*countedColumn, len(r.names))
	const nanosecondsPerColumn = 1_000_000
	parallel.Do(len(r.names), len(r.names)*nanosecondsPerColumn, func(i int) {
		c, name := &s.typed.Columns[i], r.names[i]
		c.IsKey = slices.Contains(schema.PartitionKeys(), name)
		c.Column = coltype.Column{Name: name, Position: i, Kind: r.kinds[i], Scale: s.scale,
			IsLabel: t.Details[i].Values.IsLabel, IsQuantity: schema.VectorLength(table.VectorOf(name)) > 0}
		if label, given := s.positions[r.profiler.Label]; given && r.profiler.Label != "" && label < i {
			c.Position--
		}
		counted[i] = newCountedColumn(t, i, c, s.Rows)
	})
	if err := r.readFormatted(ctx, t); err != nil {
		return err
	}
	s.Columns = make([]Column, len(r.names))
	parallel.Do(len(r.names), len(r.names)*nanosecondsPerColumn, func(i int) { s.Columns[i] = counted[i].column() })
	for i := range s.Columns {
		if d := s.Columns[i].explain(); d != nil {
			s.Decisions = append(s.Decisions, *d)
		}
	}
	return context.Cause(ctx)
}

// readFormatted reads the numbers of the columns again that have turned out to need a notation, such as dates.
func (r *tableReader) readFormatted(ctx context.Context, t *profile.Table) error {
	var want []int
	for i, c := range r.survey.typed.Columns {
		reading := c.Reading
		if !reading.HasFormat() && reading != cell.AsTime {
			reading = cell.Undecided
		}
		if reading != r.config.Read[c.Name] {
			want, r.config.Read[c.Name] = append(want, i), reading
			t.Details[i].Numbers = profile.Moments{}
		}
	}
	if want == nil {
		return nil
	}
	return r.eachPart(ctx, want, func() partReader {
		part := make([]profile.Moments, len(want))
		add := func(in *profile.Counter, _ int64) {
			for i := range part {
				part[i].AddColumn(in, i)
			}
		}
		merge := func() {
			for i, column := range want {
				t.Details[column].Numbers.Merge(&part[i])
			}
		}
		return partReader{add, merge}
	})
}
