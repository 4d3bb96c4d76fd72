package document

import (
	"maps"
	"slices"
	"strings"

	"parley/internal/param"
)

// Notes counts the files that were skipped, by the reason.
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
		all = append(all, param.Warningf("skipped_files", "files that are %s are not read: %d, such as %s", reason,
			n[reason].Files, strings.Join(n[reason].First, ", ")))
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
