package datastats

import (
	"fmt"
	"strings"

	"parley/internal/feature/fitting"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/report/display"
)

// QualityError reports a dataset that fails the checks of data.quality.
type QualityError struct {
	Report QualityReport
}

// QualityReport is the result of the data quality checks.
type QualityReport struct {
	Set     plan.Set               `json:"set,omitempty"`
	Path    string                 `json:"path"`
	Rows    int64                  `json:"rows"`
	BadRows int64                  `json:"bad_rows"`
	Allowed int64                  `json:"max_bad_rows"`
	Reasons []fitting.BadRowCount  `json:"reasons"` // bad rows by code
	Places  []plan.BadRow          `json:"places"`  // the first five bad rows
	Faults  []fitting.QualityFault `json:"faults"`  // of the dataset as a whole
	Passed  bool                   `json:"passed"`

	dataset string   // its name in messages
	doubts  []string // descriptions of the inferred column types that made rows bad
}

// Report returns what was found, for a dataset with the manifest that Scan made.
func (f *Collector) Report(m *plan.Manifest) QualityReport {
	s := f.Summary()
	return f.report(m, &s)
}

func (f *Collector) report(m *plan.Manifest, s *fitting.Summary) QualityReport {
	r := QualityReport{Set: f.set, Path: m.Files[0].Path, Rows: m.Rows, BadRows: badRows(s), Allowed: allowed(f.spec), Reasons: s.Bad, Faults: s.Faults}
	r.dataset = datasetName(m.Files)
	r.Places = f.Bad()[:min(len(f.bad), shownPlaces)]
	for _, d := range f.total().Decisions() {
		if d.Doubt {
			r.doubts = append(r.doubts, d.String())
		}
	}
	r.Passed = r.BadRows <= r.Allowed && r.BadRows < r.Rows && len(r.Faults) == 0
	return r
}

// datasetName returns the path of a single file, and otherwise the directory that has them all. The first file would
// mislead in a message about all rows, since it may have no fault.
func datasetName(files []plan.File) string {
	name := files[0].Path
	for _, f := range files[1:] {
		for !strings.HasPrefix(f.Path, name+"/") {
			end := strings.LastIndexByte(name, '/')
			if end <= 0 {
				return files[0].Path
			}
			name = name[:end]
		}
	}
	return name
}

// checkCoverage verifies that the statistics cover each row exactly once. They come from other nodes, and the plan
// depends on them.
func (f *Collector) checkCoverage(m *plan.Manifest, s *fitting.Summary) error {
	ok, last := s.Rows == m.Rows && int64(len(f.bad)) == min(badRows(s), f.limit), int64(-1)
	for _, b := range f.bad {
		ok = ok && b.Row > last && b.Row < m.Rows
		last = b.Row
	}
	if !ok {
		return param.Errorf(param.Invalid, "%s: the statistics cover %d rows, of which %d are bad, but the data has %d rows: this is a bug in Parley",
			m.Files[0].Path, s.Rows, badRows(s), m.Rows)
	}
	return nil
}

// quality returns the QualityError of data that does not pass.
func (f *Collector) quality(m *plan.Manifest, s *fitting.Summary) error {
	if err := f.checkCoverage(m, s); err != nil {
		return err
	}
	r := f.report(m, s)
	if r.Passed {
		return nil
	}
	return param.Errorf(param.Invalid, "%w", &QualityError{r})
}

// Error lists the counts by reason and the first bad rows. A single bad row takes one line.
func (e *QualityError) Error() string {
	r := &e.Report
	// If all rows are bad because the file is binary, one example is enough.
	junk := len(r.Reasons) == 1 && r.Reasons[0].Code == "binary" && r.BadRows == r.Rows
	if (r.BadRows == 1 || junk) && r.Allowed == 0 && len(r.Faults) == 0 {
		return display.Join(append([]string{describe(r.Places[0])}, r.doubts...))
	}
	var lines []string
	if r.BadRows > r.Allowed || r.BadRows == r.Rows {
		lines = append(lines, r.tooManyBadRows())
		for _, b := range r.Places {
			lines = append(lines, "  "+describe(b))
		}
		if more := r.BadRows - int64(len(r.Places)); more > 0 {
			lines = append(lines, fmt.Sprintf("  and %d more", more))
		}
		lines = append(lines, r.doubts...)
	}
	for _, f := range r.Faults {
		lines = append(lines, fmt.Sprintf("%s: %s: %s", r.dataset, f.Key, f.Text))
	}
	return display.Join(lines)
}

// tooManyBadRows says that there are too many bad rows.
func (r *QualityReport) tooManyBadRows() string {
	if r.BadRows <= r.Allowed {
		return fmt.Sprintf("%s: all %d rows are bad (%s): correct them", r.dataset, r.Rows, counts(r.Reasons))
	}
	return fmt.Sprintf("%s: %d of %d rows are bad (%s), and data.quality.max_bad_rows is %d: correct them, or allow more",
		r.dataset, r.BadRows, r.Rows, counts(r.Reasons), r.Allowed)
}

func describe(b plan.BadRow) string { return fmt.Sprintf("%s:%d: %s", b.File, b.Line, b.Reason) }

func counts(reasons []fitting.BadRowCount) string {
	parts := buffer.Map(reasons, func(c fitting.BadRowCount) string { return fmt.Sprintf("%s %d", c.Code, c.Rows) })
	return strings.Join(parts, ", ")
}
