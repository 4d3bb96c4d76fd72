package survey

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"parley/datashard"
	"parley/datashard/excerpt"
	"parley/datashard/format"
	"parley/datashard/format/vectorcell"
	"parley/internal/feature/fitting"
	"parley/internal/feature/profile"
	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// Survey is the profile of a dataset.
type Survey struct {
	Path job.Location `json:"path"`
	// Catalog is the address of the catalog that located the data, if any. Path is then the table's name in it.
	Catalog job.Location `json:"catalog,omitempty"`
	Format  string       `json:"format"`
	Files   int          `json:"files"`
	Bytes   int64        `json:"bytes"` // of text, after decompression
	Rows    int64        `json:"rows"`  // bad ones too
	SHA256  string       `json:"sha256"`
	// Table is the version of a table that was read, nil where the data is files.
	Table   *plan.TableVersion    `json:"table,omitempty"`
	BadRows int64                 `json:"bad_rows"`
	Reasons []fitting.BadRowCount `json:"reasons"` // bad rows by code, the most frequent first
	Places  []BadRow              `json:"places"`  // the first five bad rows
	Columns []Column              `json:"columns"` // of formats with columns
	Sparse  *SparseStats          `json:"sparse,omitempty"`
	Label   *Label                `json:"label,omitempty"` // nil: nothing can be one
	// Decisions explain the column types that are not obvious, as in a job's report.json.
	Decisions []coltype.Decision `json:"decisions"`

	source  datashard.Source
	given   *job.Job       // as in Profiler
	scale   float64        // the rows of the data for each one that was read
	typed   *profile.Typed // nil for sparse rows
	sampled []int64        // the position in the dataset of each row of the columns' samples
	hashed  *hashSample
	sketch  *sparseSketch         // nil unless the rows are sparse
	means   *screening.LabelMeans // likewise
	trials  *profile.Sample       // a larger sample of whole cells; nil without Profiler.Trials

	wide        vectorcell.WideColumns // of Spark's vectors that are read as sparse rows
	lacksLabels bool                   // the format has its labels in a separate file, and none is given
	positions   map[string]int         // of the Columns, by name

	continued   []string                // set by Continue
	positive    string                  // set by KeepPositive
	profileTest func() (*Survey, error) // set by CompareTest, if the values of the test data may choose the split
}

// BadRow is the location of a bad row, and the reason.
type BadRow struct {
	Row    int64  `json:"row"` // position in the dataset, from 0
	File   string `json:"file"`
	Line   int64  `json:"line"` // from 1
	Code   string `json:"code"`
	Reason string `json:"reason"`
}

// Label is the column that is likely to be the label.
type Label struct {
	Column string  `json:"column"` // "" in sparse formats, whose rows begin with it
	Why    string  `json:"why"`
	Values *Column `json:"values"` // the column itself
	// Leaks are the columns that alone predict the label almost perfectly, in a sample of the rows.
	Leaks []string `json:"leaks,omitempty"`
}

// shownPlaces is the number of bad rows that are listed.
const shownPlaces = 5

// Profiler holds the optional settings of a profile.
type Profiler struct {
	Label  string // the label column, as for SetLabel
	Trials bool   // keep the sample that Draft.Variants needs
	// ShowsHash asks for the SHA256 that a job on all columns reports. Otherwise it is one that is faster to compute.
	ShowsHash bool
	// Limit is the size beyond which only an excerpt is read, for a draft. With the zero value all rows are read.
	Limit excerpt.Limit
	// Given has the settings that will be passed to Survey.DraftFor. It is nil for Survey.Draft.
	Given *job.Job
	// Progress is told how much of a step is done. It may be nil, and is called from several goroutines.
	Progress func(step string, share float64)

	// observe, unless it is nil, gets each column of each batch, and the position of the batch's first row. It is called
	// from several goroutines.
	observe func(name string, cells *table.Column, first int64, skip []bool)
}

// Profile surveys a dataset. source.Spec, Fitted and Unlabeled are not looked at. Bad rows do not end it. The errors
// are those of datashard.Open and Scan, which name the file: a missing one, one without rows, a corrupt one.
func (p Profiler) Profile(ctx context.Context, source datashard.Source, options datashard.Options) (s *Survey, err error) {
	if source.Format == "" {
		if source.Format, err = datashard.FormatOf(ctx, source.Path.Full(), source.Partitions(), options); err != nil {
			return nil, err
		}
	}
	if len(source.Columns) > 0 && !job.IsDelimited(source.Format) {
		return nil, param.Errorf(param.Invalid, "%s: column names apply only to csv and tsv files without a header, and this is %s: remove them, or give the format",
			source.Path, source.Format)
	}
	for i, name := range source.Columns {
		if slices.Contains(source.Columns[:i], name) {
			return nil, param.Errorf(param.Invalid, "%s: two columns are named %s: give each a unique name", source.Path, quoted(name))
		}
	}
	if p.Progress == nil {
		p.Progress = func(string, float64) {}
	}
	source.Spec = fitting.Spec{}
	if p.Given != nil {
		source.Spec = fitting.Spec{Text: p.Given.Data.Text, Features: p.Given.Data.Features}
		if events := &p.Given.Data; events.User != "" && events.Item != "" {
			source.Spellings = append(slices.Clip(source.Spellings), events.User, events.Item)
		}
	}
	if p.Given != nil || p.Label != "" || p.Limit.Rows > 0 { // it is a draft
		source.Spec.Label = &job.Label{Column: p.Label}
	}
	if p.Limit.Rows > 0 {
		if s, err = p.profileExcerpt(ctx, source, options); s != nil || err != nil {
			return s, err
		}
	}
	p.Progress("reading all rows", 0)
	d, err := p.openAll(ctx, source, options)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	scan, err := d.Scan(ctx)
	if errors.Is(err, datashard.ErrNoRows) && len(d.Schema().Kinds()) > 0 {
		return withoutRows(&source, d), nil
	}
	if err != nil {
		return nil, err
	}
	if err := p.checkLabel(source, d); err != nil {
		return nil, err
	}
	if s, err = p.profileRows(ctx, source, d, scan.Manifest); err != nil {
		return nil, err
	}
	return s, p.setLabel(ctx, s, options)
}

// openAll opens all rows of a dataset.
func (p Profiler) openAll(ctx context.Context, source datashard.Source,
	options datashard.Options) (*datashard.Scanner, error) {
	return open(source, func(s datashard.Source) (*datashard.Scanner, error) {
		s.LocalHash = !p.ShowsHash
		return datashard.Open(ctx, s, options)
	})
}

// checkLabel rejects a label that is not a column.
func (p Profiler) checkLabel(source datashard.Source, d *datashard.Scanner) error {
	if names := d.Schema().Columns(); p.Label != "" && !d.Schema().Sparse() && !slices.Contains(names, p.Label) {
		return unknownLabel(source.Path.String(), p.Label, names)
	}
	return nil
}

func (p Profiler) profileRows(ctx context.Context, source datashard.Source, d *datashard.Scanner, m *plan.Manifest) (*Survey, error) {
	rows, err := d.Loader(ctx, m, nil)
	if err != nil {
		return nil, err
	}
	s := newSurvey(source, len(m.Files))
	s.Rows = m.Rows
	s.SHA256, s.Table = m.SHA256, m.Table
	s.scale, s.wide = d.Scale(), d.Schema().Wide()
	s.lacksLabels = d.Schema().LacksLabelFile()
	s.given = p.Given
	for _, f := range m.Files {
		s.Bytes += f.Bytes
	}
	if d.Schema().Sparse() {
		if m.FFM {
			s.Decisions = append(s.Decisions, coltype.WithoutFields(m.Rows))
		}
		err = s.profileSparse(ctx, d, rows)
	} else {
		err = s.profileColumns(ctx, rows, p)
	}
	if err != nil {
		return nil, err
	}
	slices.SortFunc(s.Reasons, func(a, b fitting.BadRowCount) int {
		return cmp.Or(cmp.Compare(b.Rows, a.Rows), cmp.Compare(a.Code, b.Code))
	})
	s.markLists(d.Schema())
	s.extrapolate()
	return s, nil
}

// setLabel sets or guesses the label. For a draft with a given label, it also tests the large ids against that.
func (p Profiler) setLabel(ctx context.Context, s *Survey, options datashard.Options) error {
	if p.Label == "" || s.wide.Vector != "" {
		s.guessLabel()
		return nil
	}
	if err := s.SetLabel(p.Label); err != nil || p.Given == nil && p.Limit.Rows == 0 {
		return err
	}
	return p.testIDs(ctx, s, options)
}

// newSurvey returns a survey without rows, whose lists are empty in JSON.
func newSurvey(source datashard.Source, files int) *Survey {
	return &Survey{Path: source.Path, Format: source.Format, Files: files, source: source,
		Reasons: []fitting.BadRowCount{}, Places: []BadRow{}, Columns: []Column{}, Decisions: []coltype.Decision{}}
}

// withoutRows is the survey of a file that has no rows, and says which columns they would have.
func withoutRows(source *datashard.Source, d *datashard.Scanner) *Survey {
	s := newSurvey(*source, 1)
	for _, name := range d.Schema().Columns() {
		s.Columns = append(s.Columns, Column{Name: name, Type: Empty, Top: []ValueCount{}, typed: new(profile.TypedColumn)})
	}
	return s
}

// open opens a dataset without a label or features, so that any columns are accepted. Tables are opened with an empty
// FittedInput, and sparse rows with an empty Spec.
func open(source datashard.Source,
	with func(datashard.Source) (*datashard.Scanner, error)) (*datashard.Scanner, error) {
	bare := datashard.Source{Path: source.Path, Format: source.Format, Version: source.Version, AsOf: source.AsOf,
		Where: source.Where, Select: source.Select, Columns: source.Columns, Labels: source.Labels, Vocab: source.Vocab,
		Encoding: source.Encoding, LastPartitions: source.LastPartitions, SkipsQueries: true, Spellings: source.Spellings}
	asTable := bare
	asTable.Spec = source.Spec
	asTable.Fitted, asTable.ShowTypes, asTable.GivenRead = &datashard.FittedInput{}, true, source.GivenRead
	if f := format.Named(source.Format); f != nil && f.Sparse {
		return with(bare)
	}
	d, err := with(asTable)
	if err != nil || !d.Schema().Sparse() {
		return d, err
	}
	if err := d.Close(); err != nil { // arrow and parquet files may hold sparse rows
		return nil, err
	}
	if wide := d.Schema().Wide(); wide.Vector != "" {
		bare.Spec = fitting.Spec{Label: &job.Label{Column: wide.Label}, Features: []job.Feature{{Numeric: wide.Vector}}}
	}
	return with(bare)
}

// addBad counts a bad row, and lists it if it is among the first.
func (s *Survey) addBad(r plan.BadRow) {
	s.BadRows++
	if i := slices.IndexFunc(s.Reasons, func(c fitting.BadRowCount) bool { return c.Code == r.Code }); i >= 0 {
		s.Reasons[i].Rows++
	} else {
		s.Reasons = append(s.Reasons, fitting.BadRowCount{Code: r.Code, Rows: 1})
	}
	if len(s.Places) < shownPlaces {
		s.Places = append(s.Places, BadRow{Row: r.Row, File: r.File, Line: r.Line, Code: r.Code, Reason: r.Reason})
	}
}
