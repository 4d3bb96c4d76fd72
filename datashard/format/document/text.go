package document

import (
	"bytes"

	"parley/internal/param"
	"parley/internal/parse/charset"
)

// textOf returns the content of a document in UTF-8, or else the reason why it is skipped. path names it in errors.
func textOf(path string, content []byte, encoding string) (text []byte, skipped string, err error) {
	if len(content) > MaxBytes {
		return nil, "larger than 64 MiB", nil
	}
	text = bytes.TrimPrefix(charset.Decode(content, encoding), []byte("\uFEFF"))
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return nil, "empty", nil
	case bytes.HasPrefix(content, []byte("%PDF-")):
		return nil, "PDF documents (extract their text first, for example with pdftotext)", nil
	case bytes.IndexByte(text, 0) >= 0:
		return nil, "binary", nil
	}
	line := charset.Check(text)
	switch {
	case line == 0:
		return text, "", nil
	case encoding == charset.Mixed:
		return charset.AppendMixed(nil, text), "", nil
	case !charset.IsChecked(encoding):
		return bytes.ToValidUTF8(text, []byte("\uFFFD")), "", nil
	}
	invalid := &charset.InvalidError{Path: path, Line: line, Encoding: charset.Of(content, encoding)}
	return nil, "", param.Errorf(param.Invalid, "%w", invalid)
}
