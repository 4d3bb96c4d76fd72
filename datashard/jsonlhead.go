package datashard

import (
	"bytes"
	"context"

	"parley/datashard/format/jsonl"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// head reads the first headBytes of a file, or the whole first line of jsonl if that is longer.
func (hr *headReader) head(f *textFile, buffer *[]byte) ([]byte, error) {
	for n := int64(headBytes); ; n *= 2 {
		head, err := f.view(buffer, 0, min(f.size, n))
		if err != nil || n >= min(f.size, hr.sizes.line) || hr.stored.name != "jsonl" || bytes.IndexByte(head, '\n') >= 0 {
			return head, err
		}
	}
}

// noFields returns the error for jsonl files without fields: invalid JSON, an overlong line, or no rows.
func (sc *Scanner) noFields(ctx context.Context) error {
	for i := range sc.listing.files {
		s, err := sc.splits.open(ctx, plan.SplitID{File: i, Parts: 1})
		if err != nil {
			return err
		}
		if err := sc.listing.heads().explainNoFields(s.data); err != nil {
			return err
		}
	}
	return noRows(sc.source.Path)
}

// explainNoFields returns why a jsonl file has no fields, or nil if it has no rows either.
func (hr *headReader) explainNoFields(f *textFile) error {
	head, err := hr.head(f, new([]byte))
	if err != nil {
		return err
	}
	whole := head[min(f.begin, int64(len(head))):]
	if int64(len(head)) < f.size {
		whole = whole[:bytes.LastIndexByte(whole, '\n')+1]
	}
	var rows table.Batch
	var at table.RowOffsets
	new(jsonl.Parser).Parse(&rows, &at, endLine(whole))
	switch {
	case len(rows.Bad) > 0:
		bad := rows.Bad[0]
		return param.Errorf(param.Invalid, "%s:%d: %s%s", f.path, at.Lines[bad.Row], bad.Reason, compressionHint(head))
	case len(whole) == 0 && int64(len(head)) < f.size:
		return param.Errorf(param.Invalid, "%s:1: the line is longer than %d bytes: write one JSON object per line", f.path, hr.sizes.line)
	case rows.Rows > 0:
		return param.Errorf(param.Invalid, "%s:%d: the lines have no string or numeric fields: add at least one", f.path, at.Lines[0])
	}
	return nil
}

// compressionHint names the compression of a file that lacks the matching suffix.
func compressionHint(head []byte) string {
	for _, suffix := range []string{".gz", ".zst", ".bz2"} {
		if len(head) >= 4 && codecs[suffix].begins(head) {
			return "; if it is compressed, its name must end in " + suffix
		}
	}
	return ""
}
