package datafile

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"unicode"
)

// Documents returns the regular files below a directory, except the outputs of jobs. skip is called for all other
// entries. Links to directories are not followed, since they may repeat files.
func Documents(folder string, skip func(path, reason string)) (files []string, err error) {
	root := folder + string(filepath.Separator) // which may be a link itself
	err = filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || path == root:
			return err
		case IsSidecar(e.Name()):
			skip(path, "hidden")
		case e.IsDir() && isOutput(path):
		case e.IsDir():
			return nil
		case e.Type().IsRegular() || isRegular(path):
			files = append(files, path)
		default:
			skip(path, "not regular files")
		}
		if e.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	return files, err
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// rowsStart matches a first line that is a vw row, or the header of a table of documents.
var rowsStart = regexp.MustCompile(`^([-+0-9.]+ ([^ \n]* ){0,2}[^ \n]*\||\|\w|\x{FEFF}?(.*[,;\t|])?"?text"?[,;\t|\r\n])`)

// number matches the labels and features of libsvm.
var number = regexp.MustCompile(`^[-+.]?[0-9][-+.,:0-9eE]*$`)

// IsProse reports whether the first bytes of a file are those of a document, and not of rows of data.
func IsProse(head []byte) bool {
	if t := TypeOf(head); t != nil {
		return t.Name == pdf || t.Name == webPage
	}
	if starts("\xFF\xFE", "\xFE\xFF")(head) { // UTF-16
		head = bytes.ReplaceAll(head[2:], []byte{0}, nil)
	}
	if bytes.IndexByte(head, 0) >= 0 || FormatOf(head) != "" || looksLikeTable(head) || rowsStart.Match(head) {
		return false
	}
	isLetter := func(c rune) bool { return unicode.IsLetter(c) || c == unicode.ReplacementChar }
	words, numbers := 0, 0
	for line := range bytes.Lines(head) {
		line, _, _ = bytes.Cut(line, []byte("#")) // libsvm has comments
		for field := range bytes.FieldsSeq(line) {
			if number.Match(field) {
				numbers++
			} else if bytes.ContainsFunc(field, isLetter) {
				words++
			}
		}
	}
	return words > numbers
}
