package artifact

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"parley/internal/feature"
	"parley/internal/rows/dictionary"
)

// Vocabulary returns the content of a vocabulary file, with one column name per line. Line breaks in a name are written
// as \n and \r, so that line j names column j.
func Vocabulary(names []string) []byte {
	text := []byte{}
	for _, name := range names {
		text = AppendName(text, name)
	}
	return text
}

// AppendName appends the line of a vocabulary file with a name, whose own line breaks are escaped.
func AppendName[T string | []byte](text []byte, name T) []byte {
	text = dictionary.Grow(text, len(name)+1)
	for i := range len(name) {
		switch c := name[i]; c {
		case '\n':
			text = append(text, `\n`...)
		case '\r':
			text = append(text, `\r`...)
		default:
			text = append(text, c)
		}
	}
	return append(text, '\n')
}

// VocabularyOf returns the vocabulary file of a transform that names all columns, or else nil. t may be nil.
func VocabularyOf(t *feature.Transform) (text []byte) {
	if t.Layout().NamesAllColumns() {
		t.Layout().EachName(func(name []byte) { text = AppendName(text, name) })
	}
	return text
}

// namingTransform decodes a transform, and returns it if it has a name for each of a model's columns.
func namingTransform(transform []byte, columns int64) (*feature.Transform, error) {
	if transform == nil {
		return nil, nil
	}
	t, err := feature.Decode(transform)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", TransformFile, err)
	}
	if !t.Layout().NamesAllColumns() || t.Columns() != columns {
		return nil, nil
	}
	return t, nil
}

// writeVocabulary writes what VocabularyOf would return to a model's directory, without holding it in memory. It returns
// the file's SHA-256, or "" if the model gets none.
func writeVocabulary(dir string, transform []byte, columns int64) (hash string, err error) {
	t, err := namingTransform(transform, columns)
	if t == nil {
		return "", err
	}
	file, err := os.OpenFile(filepath.Join(dir, VocabularyFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	out := bufio.NewWriterSize(io.MultiWriter(file, sum), 256<<10)
	t.Layout().EachName(func(name []byte) {
		_, _ = out.Write(AppendName(out.AvailableBuffer(), name)) // Flush returns the first error
	})
	err = cmp.Or(out.Flush(), file.Close())
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Names are the lines of a vocabulary file. A name takes 4 bytes besides its text, where a slice would take 24. A nil
// Names is empty. It is immutable.
type Names struct {
	text   []byte
	starts []uint32 // of each line, and of the one that would follow the last
}

// NamesIn returns the lines of a vocabulary file, and refers to its text. That is below 4 GiB, as Model.Read ensures.
func NamesIn(text []byte) *Names {
	n := &Names{text, make([]uint32, 1, bytes.Count(text, []byte("\n"))+2)}
	for i, c := range text {
		if c == '\n' {
			n.starts = append(n.starts, uint32(i+1))
		}
	}
	if int(n.starts[n.Len()]) < len(text) { // the last line has no break
		n.starts = append(n.starts, uint32(len(text)+1))
	}
	return n
}

// Len returns the number of names.
func (n *Names) Len() int {
	if n == nil {
		return 0
	}
	return len(n.starts) - 1
}

// At returns the name of a column. The caller must not change it.
func (n *Names) At(column int) []byte { return n.text[n.starts[column] : n.starts[column+1]-1] }

// List returns all names, or nil if there are none. The caller must not change them.
func (n *Names) List() [][]byte {
	if n == nil {
		return nil
	}
	return lines(n.text)
}
