package datashard

// A job or a model says whether its csv files have a header, but a file may differ from that. This file decides how
// such a file is read, and reports the headers that recur within files.

import (
	"fmt"
	"slices"
	"strings"

	"parley/datashard/format/csv"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// The codes of the manifest's warnings about headers.
const (
	// HeaderWarning says that columns are read by position, although the first line makes that doubtful.
	HeaderWarning = "columns_by_position"
	// RepeatedHeaderWarning says that lines which repeat the header are not rows.
	RepeatedHeaderWarning = "repeated_header"
	// ReorderedHeaderWarning says that the columns change their order within a file.
	ReorderedHeaderWarning = "reordered_header"
)

// csvHead is the beginning of a csv or tsv file, with the other arguments of csv.DetectLayout.
type csvHead struct {
	text      []byte
	cut       bool
	separator byte
}

func (h csvHead) layout(names []string) (csv.Layout, error) {
	return csv.DetectLayout(h.text, h.cut, h.separator, names)
}

func (h csvHead) firstLine(names []string) csv.FirstLine {
	return csv.ReadFirstLine(h.text, h.cut, h.separator, names)
}

// layoutOf returns the layout of a csv or tsv file. doubt is the text of a HeaderWarning, or empty.
func (hr *headReader) layoutOf(h csvHead) (layout csv.Layout, doubt string, err error) {
	s := hr.policy
	if !hr.policy.matchesNames {
		layout, err = h.layout(s.Columns)
		layout.Header = nil
		return layout, "", err
	}
	if names := hr.guessColumns(h); names != nil {
		layout, err = h.layout(names)
		return layout, fmt.Sprintf("has no header, so its columns are taken to be %s, in the order of the "+
			"training data: if they are others, add a header or give --columns", nameList(names)), err
	}
	if len(s.Columns) == 0 {
		layout, err = h.layout(nil)
		return layout, "", err
	}
	return hr.layoutWithColumns(h)
}

// guessColumns returns the columns of a file without a header that a model reads, if its job does not name them: those
// of a training file with a header, or all but the label. It returns nil for other files.
func (hr *headReader) guessColumns(h csvHead) []string {
	s := hr.policy
	if !s.InheritsColumns || hr.policy.model() == nil || len(s.Fitted.TableColumns) == 0 {
		return nil
	}
	all := s.Fitted.TableColumns
	expectsHeader := len(s.Columns) == 0
	fits := func(first csv.FirstLine, names []string) bool {
		isRow := first.Kind == csv.Row || first.Kind == csv.ProbableRow && !expectsHeader
		return isRow && len(first.Cells) == len(names) && first.Width == len(names) && !hr.namesInput(first.Cells)
	}
	first := h.firstLine(all)
	if expectsHeader && fits(first, all) {
		return all
	}
	if len(first.Cells) == len(all) || first.Kind == csv.KnownHeader {
		return nil
	}
	label, _, _ := hr.policy.model().Targets()
	unlabeled := without(all, []string{label})
	mayLackLabel := s.Unlabeled && 0 < len(unlabeled) && len(unlabeled) < len(all)
	if mayLackLabel && fits(h.firstLine(unlabeled), unlabeled) {
		return unlabeled
	}
	return nil
}

// namesInput reports whether some cell is the name of a known column. That may be a number, as in a table of years.
func (hr *headReader) namesInput(cells []string) bool {
	return slices.ContainsFunc(cells, hr.policy.needsColumn)
}

// layoutWithColumns is layoutOf for a source that has Columns. They apply by position, unless a header has their names.
func (hr *headReader) layoutWithColumns(h csvHead) (layout csv.Layout, doubt string, err error) {
	s := hr.policy
	first, names := h.firstLine(s.Columns), s.Columns
	isSame := first.Is(names)
	// Whoever gives the names for this very file may mean to replace some of those in its header.
	if first.Kind == csv.KnownHeader && !isSame && (s.InheritsColumns || !first.Renames(names)) {
		layout, err = h.layout(nil)
		return layout, "", err
	}
	layout, err = h.layout(names)
	if s.Spec.Stream { // each message or line of a segment must be a row, or a bad one
		layout.Header = nil
	}
	switch {
	case err != nil:
	case isSame:
		first.Skip(&layout)
	case first.Kind == csv.OtherHeader && s.InheritsColumns:
		err = fmt.Errorf("the first line, %s, is a header without any column of the model: rename its columns, or "+
			"read them by position with --columns %.400s", &first, strings.Join(names, ","))
	case first.Kind == csv.OtherHeader && s.Spec.Stream: // a segment may begin with any bad row, and reports it
	case first.Kind == csv.OtherHeader, first.Kind == csv.KnownHeader:
		first.Skip(&layout)
		doubt = fmt.Sprintf("the first line, %s, is a header with other names than %s, so it is skipped, and the "+
			"columns are read by position: check their order, or use the same names", &first, nameList(names))
	case first.Kind == csv.MaybeHeader:
		doubt = fmt.Sprintf("the first line, %s, is read as a row, but is unlike the others: if it is a header, "+
			"give it the names %s, or delete it", &first, nameList(names))
	}
	return layout, doubt, err
}

// doubtWarnings returns the HeaderWarning of the first file that has one.
func (s *Schema) doubtWarnings() []param.Warning {
	for _, l := range s.distinct {
		if l.Doubt != "" {
			return []param.Warning{param.Warningf(HeaderWarning, "%s: %s", l.path, l.Doubt)}
		}
	}
	return nil
}

// repeatWarnings returns the warnings about headers within the files of a manifest, given the scans of its splits.
func repeatWarnings(m *plan.Manifest, scans []splitScan) (all []param.Warning) {
	var count int64
	var first, reordered string
	for i, scan := range scans {
		split, r := m.Splits[i], scan.Repeats
		place := func(line int64) string {
			return fmt.Sprintf("%s:%d", m.Files[split.File].Path, scan.header.Lines+split.Line+line)
		}
		if first == "" && r.First > 0 {
			first = place(r.First)
		}
		if reordered == "" && r.Reordered > 0 {
			reordered = place(r.Reordered)
		}
		count += r.Count
	}
	if count > 0 {
		all = append(all, param.Warningf(RepeatedHeaderWarning, "lines that repeat the header, as in files that were "+
			"joined, are not rows and are skipped: %d, the first at %s: remove them if you match results to lines by "+
			"position", count, first))
	}
	if reordered != "" {
		all = append(all, param.Warningf(ReorderedHeaderWarning, "%s: %s", reordered, csv.WhyReordered))
	}
	return all
}

// maxTableColumns bounds plan.Manifest.TableColumns, which would otherwise double the names of a wide table.
const maxTableColumns = 10_000

// tableColumns returns plan.Manifest.TableColumns.
func (s *Schema) tableColumns() (names []string) {
	all := widestOf(s.distinct).columns()
	if s.format.name == "jsonl" {
		all = s.names[:len(s.names)-s.keys]
	}
	for _, name := range all {
		if vector := table.VectorOf(name); s.vectors[vector] > 0 {
			name = vector
		}
		names = append(names, name)
	}
	if names = slices.Compact(names); len(names) > maxTableColumns {
		return nil
	}
	return names
}
