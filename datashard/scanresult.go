package datashard

import (
	"context"
	"maps"
	"slices"

	"parley/datashard/columnuse"
	"parley/internal/feature/datastats"
	"parley/internal/feature/fitting"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file completes the manifest of a scan with what is known of the columns, and decides whether a fit must follow.
// A fit is a pass over all rows that learns the preprocessing, such as categories and means. counts.go and
// numberformat.go have further methods, which look at some of the rows.
//
// The fitted preprocessing is called the transform. No fit is needed if it is given: by a trained model
// (Source.Fitted), or by the first rows of a stream, its head (Source.Like). Source.Spec has the job's feature
// settings, and schema.plan is these settings bound to the columns. Spec.Earlier is the model of a warm start.
// Spec.Rules is the version of Parley's behavior in reading data that the job has recorded. Sparse rows, such as
// libsvm, have feature ids instead of columns. These count from 0 if ZeroBased, and otherwise from 1. They may be
// hashed to a fixed number of columns.

// ScanResult is a dataset whose rows are counted, hashed and cut into shards.
type ScanResult struct {
	// Manifest is final unless NeedsFit: then internal/feature/datastats completes it from the results of a Fitter.
	Manifest *plan.Manifest

	source  *Source     // that of the scanner
	schema  *Schema     // the columns of the files
	locator *rowLocator // fetches the rows of Manifest
}

// addColumns adds what the headers and the job say about the columns. If the features are known without a fit, from a
// model, from the head of a stream or from the job alone, it also sets the transform.
func (s *ScanResult) addColumns(ctx context.Context) error {
	m := s.Manifest
	// unpacked has what binary files declare about their rows. ffm is the format of libffm, whose ids count from 0.
	m.ZeroBased = m.ZeroBased || s.schema.unpacked.ZeroBased || s.schema.ffm
	m.FFM = s.schema.ffm
	m.Names = s.schema.names
	m.Sparse = s.schema.format.Sparse
	m.Hashed = s.schema.hashedColumns() > 0
	m.Columns = max(s.schema.hashedColumns(), s.schema.unpacked.Columns)
	// Pixels is the size of each image, or 0 if the rows are not images.
	m.Pixels = s.schema.unpacked.Pixels
	// The fit needs these to infer the types of the columns, unless the job's rules are older than type inference.
	// Commas says that commas separate the cells, and Kinds has the types that the files declare. Label is the column
	// whose name suggests that it is the label, if the job names none.
	if !m.Sparse && s.source.Spec.Rules.Has(compat.TypeInference) && s.source.Fitted == nil {
		m.Commas = s.schema.Commas()
		m.Rules = s.source.Spec.Rules
		m.Kinds = s.schema.allKinds()
		m.PartitionKeys = s.schema.PartitionKeys()
		m.Vectors = slices.Sorted(maps.Keys(s.schema.vectors))
		m.Label = datastats.UsualLabel(s.source.Spec, s.schema.names)
		// Training files that name their own columns have them recorded in order, including the unused ones.
		if s.source.Spec.Rules.Has(compat.ColumnsByName) && !s.source.Test && len(s.source.Columns) == 0 {
			m.TableColumns = s.schema.tableColumns()
		}
	}
	// A warm start counts the ids from 0 if its earlier model did, even if the new rows lack the id 0. Hashing uses the
	// raw ids, so hashed rows follow the earlier model in any case.
	if s.schema.plan != nil && s.schema.plan.Earlier() != nil {
		m.ZeroBased = s.schema.plan.Earlier().ZeroBased || m.ZeroBased && !m.Hashed
	}
	// If the files have names for their classes, the labels 0, 1, … get these.
	m.NameLabels()
	// This decides whether a number such as 1.042 has a decimal mark, unless a model or a head has settled that.
	if err := s.detectLocale(ctx); err != nil {
		return err
	}
	if like := s.source.Like; like != nil {
		m.Transform = like.Transform
		m.ZeroBased = like.ZeroBased
		m.Columns = like.Columns
		return nil
	}
	if fitted := s.source.Fitted; fitted != nil {
		m.Transform = fitted.Transform
		m.ZeroBased = fitted.ZeroBased
		m.Columns = fitted.Columns
		s.skipRareZero()
		// New csv or tsv rows may write numbers and dates in another notation than the training data did.
		return s.detectNumberFormat(ctx)
	}
	if s.NeedsFit() {
		return nil
	}
	// The transform follows from the job alone.
	return datastats.Unfitted(s.source.Spec, s.schema.plan, m)
}

// ZeroIDWarning is the code of the manifest's warning that the feature id 0 is ignored.
const ZeroIDWarning = "feature_id_zero"

// skipRareZero drops the feature id 0 from new rows, if the training data lacked it and few of these rows have it. Then
// both count from 0, and it is a feature that the model has not seen. If many rows have it, their ids are probably
// shifted against those of the training data, and they stay bad.
func (s *ScanResult) skipRareZero() {
	m := s.Manifest
	// Few means up to 2% of the rows, or a single one of ten or more. ZeroRows counts the rows that have the id 0.
	rare := 50*m.ZeroRows <= m.Rows || m.ZeroRows == 1 && m.Rows >= 10
	m.SkipsZero = m.ZeroRows > 0 && rare && !m.ZeroBased && !m.Hashed
	if m.SkipsZero {
		m.Warnings = append(m.Warnings, param.Warningf(ZeroIDWarning, "%s: the feature id 0, which the training data "+
			"lacks, is ignored in %d of %d rows: if the training data counts from 1 and these rows from 0, add 1 to "+
			"all their ids", s.source.Path, m.ZeroRows, m.Rows))
	}
}

// NeedsFit reports whether statistics of all rows are needed before the rows can be used. Then all
// rows are parsed before training, which also finds malformed rows early. data.quality requires
// that as well.
func (s *ScanResult) NeedsFit() bool {
	spec := s.source.Spec
	if s.source.Fitted != nil {
		return false
	}
	// Vocab is a file with the word of each feature id. Here the data files do not declare their number of columns.
	if s.source.Vocab != "" && s.schema.unpacked.Columns == 0 { // only the ids can show that the vocabulary is theirs
		return true
	}
	// Quality and Split are data.quality and data.split. The plan needs a fit if some feature depends on the data.
	if spec.Quality != nil || spec.Split != nil || spec.Earlier != "" || s.schema.plan.NeedsFit() {
		return true
	}
	// Target says whether the model takes its labels for classes, numbers or counts. Label.Above makes two classes by a
	// threshold, and Label.Map lists the classes, so neither has to find them in the data.
	if spec.Target != fitting.NoTarget && (spec.Label == nil || spec.Label.Above == nil) && !s.plainLabels() {
		return true // the labels may need recoding
	}
	if s.schema.format.Sparse {
		return s.schema.hashedColumns() == 0 || spec.HoldsOut() // to count the columns, or the labels of the training rows
	}
	return spec.Label == nil || spec.Label.Above == nil && spec.Label.Map == nil // to find the classes
}

// plainLabels reports whether the scan shows that the labels of sparse rows need no recoding: the rows are unscaled,
// and the labels lie within ±1024 and span at least 1, so that float32 represents them well.
func (s *ScanResult) plainLabels() bool {
	m := s.Manifest
	const largest = 1 << 10
	spec := s.source.Spec
	n := len(m.Labels)
	// Scale is the factor for the values of sparse rows, where 0 stands for 1.
	if !s.schema.format.Sparse || spec.Scale != 0 && spec.Scale != 1 || n < 2 {
		return false
	}
	// m.Labels are the distinct labels in ascending order. There are none if there were too many to count.
	least, most := m.Labels[0].Value, m.Labels[n-1].Value
	return least >= -largest && most <= largest && most-least >= 1
}

// GuessTimes sets Manifest.LikelyTimes to the columns whose first row has an ISO datetime. The fit can then read them
// as datetimes at once, which usually saves its second pass.
func (s *ScanResult) GuessTimes(ctx context.Context) {
	const leastRows = 1 << 13 // a second pass over fewer rows takes only milliseconds
	m := s.Manifest
	// Automatic says that the job does not list its features, so that each column without another purpose is one.
	if m.Rows < leastRows || m.Sparse || !s.NeedsFit() || !s.source.Spec.Automatic() || s.source.Spec.Earlier != "" {
		return
	}
	// want has the indexes of the columns that the job reads.
	want := s.schema.plan.Want()
	firstRow := []plan.Shard{{Rows: 1}}
	// After an error there is no guess, and the fit reports the error.
	_ = s.locator.eachParsedRun(ctx, s.schema.newRowParser(m), firstRow, want, func(r *rowParser, _ rowRun) error {
		r.table.Expand()
		for i, column := range want {
			if c := &r.table.Columns[i]; !r.table.Bad.Has(0) && !c.IsMissing(0) {
				text := c.AppendText(nil, 0)
				if _, ok := cell.ParseISO(text); ok && cell.HasDateShape(text) {
					m.LikelyTimes = append(m.LikelyTimes, s.schema.names[column])
				}
			}
		}
		return nil
	})
}

// ReadLike makes the manifest of a scan read its rows like those of the training data. It is for test data. It copies
// the base of the feature ids, the label column, and the types and notations of the columns.
func (s *ScanResult) ReadLike(like *plan.Manifest) error {
	m := s.Manifest
	m.ZeroBased = like.ZeroBased
	m.Label = like.Label
	// Read says, by name, how each column is read once that is settled, such as a number or a time. Marked lists the
	// columns that have markers, texts that stand in for a value, among their numbers or times.
	m.Read = like.Read
	m.LikelyTimes = like.LikelyTimes
	m.Marked = like.Marked
	m.Findings = like.Findings
	s.skipRareZero()
	if m.Label != "" && !slices.Contains(s.schema.names, m.Label) {
		return param.Errorf(param.Invalid, "%s: has no column %s, which is the label in the training data: "+
			"evaluation needs labeled rows (the columns are %s)", s.source.Path, table.Quote(m.Label),
			columnuse.NameList(s.schema.names))
	}
	return nil
}
