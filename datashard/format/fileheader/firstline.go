package fileheader

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"parley/datashard/columnuse"
	"parley/datashard/format/csv"
	"parley/internal/parse/charset"
)

// CSVHead is the beginning of a csv or tsv file, with the other arguments of csv.DetectLayout.
type CSVHead struct {
	Text      []byte // the first lines, of which the last ends with a newline
	Cut       bool   // the file goes on after Text
	Separator byte   // 0 if it has to be detected
}

func (h CSVHead) layout(names []string) (csv.Layout, error) {
	return csv.DetectLayout(h.Text, h.Cut, h.Separator, names)
}

func (h CSVHead) firstLine(names []string) csv.FirstLine {
	return csv.ReadFirstLine(h.Text, h.Cut, h.Separator, names)
}

// LayoutOf returns the layout of a csv or tsv file. doubt is the text of a HeaderWarning, or empty.
func (hr *Reader) LayoutOf(h CSVHead) (layout csv.Layout, doubt string, err error) {
	if hr.Encoding == charset.Mixed {
		return hr.layoutOfMixed(h)
	}
	return hr.layoutOfUTF8(h)
}

// layoutOfMixed is LayoutOf for a file whose cells are converted when they are parsed.
func (hr *Reader) layoutOfMixed(h CSVHead) (layout csv.Layout, doubt string, err error) {
	stored := h.Text
	h.Text = nil
	for line := range bytes.Lines(stored) {
		h.Text = charset.AppendMixed(h.Text, line)
	}
	layout, doubt, err = hr.layoutOfUTF8(h)
	above := bytes.Count(h.Text[:layout.Next], []byte{'\n'})
	layout.Latin = true
	layout.Next = 0
	for range above {
		layout.Next += bytes.IndexByte(stored[layout.Next:], '\n') + 1
	}
	return layout, doubt, err
}

func (hr *Reader) layoutOfUTF8(h CSVHead) (layout csv.Layout, doubt string, err error) {
	s := hr.Policy
	if !hr.Policy.MatchesNames {
		layout, err = h.layout(s.Columns)
		layout.Header = nil
		return layout, "", err
	}
	if names := hr.guessColumns(h); names != nil {
		layout, err = h.layout(names)
		return layout, fmt.Sprintf("has no header, so its columns are taken to be %s, in the order of the "+
			"training data: if they are others, add a header or give --columns", columnuse.NameList(names)), err
	}
	if len(s.Columns) == 0 {
		layout, err = h.layout(nil)
		return layout, "", err
	}
	return hr.layoutWithColumns(h)
}

// guessColumns returns the columns of a file without a header that a model reads, if its job does not name them: those
// of a training file with a header, or all but the label. It returns nil for other files.
func (hr *Reader) guessColumns(h CSVHead) []string {
	s := hr.Policy
	if !s.InheritsColumns || hr.Policy.Transform() == nil || len(s.Fitted.TableColumns) == 0 {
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
	label, _, _ := hr.Policy.Transform().Targets()
	unlabeled := columnuse.Without(all, []string{label})
	mayLackLabel := s.Unlabeled && 0 < len(unlabeled) && len(unlabeled) < len(all)
	if mayLackLabel && fits(h.firstLine(unlabeled), unlabeled) {
		return unlabeled
	}
	return nil
}

// namesInput reports whether some cell is the name of a known column. That may be a number, as in a table of years.
func (hr *Reader) namesInput(cells []string) bool {
	return slices.ContainsFunc(cells, hr.Policy.NeedsColumn)
}

// layoutWithColumns is LayoutOf for a source that has Columns. They apply by position, unless a header has their names.
func (hr *Reader) layoutWithColumns(h CSVHead) (layout csv.Layout, doubt string, err error) {
	s := hr.Policy
	first := h.firstLine(s.Columns)
	names := s.Columns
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
			"columns are read by position: check their order, or use the same names", &first, columnuse.NameList(names))
	case first.Kind == csv.MaybeHeader:
		doubt = fmt.Sprintf("the first line, %s, is read as a row, but is unlike the others: if it is a header, "+
			"give it the names %s, or delete it", &first, columnuse.NameList(names))
	}
	return layout, doubt, err
}
