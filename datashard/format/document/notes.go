package document

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/param"
)

// Notes counts documents by what was unusual about them. The key is the reason why they were skipped, or
// windows1252 for those that were decoded with that encoding.
type Notes map[string]fileCount

type fileCount struct {
	Files int
	First []string // the names of the first few
}

// Add counts one document under a reason.
func (n Notes) Add(name, reason string) { n.Merge(Notes{reason: {1, []string{name}}}) }

// Merge adds the counts of the documents that follow.
func (n Notes) Merge(other Notes) {
	const named = 10
	for reason, c := range other {
		first := append(n[reason].First, c.First...)
		n[reason] = fileCount{n[reason].Files + c.Files, first[:min(len(first), named)]}
	}
}

// Warnings returns a warning for each reason.
func (n Notes) Warnings() (all []param.Warning) {
	for _, reason := range slices.Sorted(maps.Keys(n)) {
		code := "skipped_files"
		format := "files that are %s are not read: %d, such as %s"
		if reason == windows1252 {
			code = "assumed_encoding"
			format = "files that are not UTF-8 are read as %s: %d, such as %s"
		}
		all = append(all, param.Warningf(code, format, reason, n[reason].Files, strings.Join(n[reason].First, ", ")))
	}
	return all
}

// EmptyError returns the error for a dataset without documents. skipped says which files were left out.
func EmptyError(path string, skipped []param.Warning) error {
	text := path + ": has no text documents: give a directory of text files"
	for _, w := range skipped {
		text += "\n" + w.Message
	}
	return param.Errorf(param.Invalid, "%s", text)
}
