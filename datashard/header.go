package datashard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"math/big"
	"slices"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// headBytes is how much of a file is read to find its columns.
const headBytes = 1 << 20

// fileHeader is what the beginning or the schema of one file says about its rows. The manifest has the
// distinct headers of a dataset, so that a trainer can parse rows of files that it has never opened.
type fileHeader struct {
	Names []string `json:",omitempty"` // of the columns that are read
	// Cells is the number of cells in a row. For csv it includes skipped columns; for typed rows it excludes the
	// ignored columns at the end of Names, which are not stored.
	Cells     int               `json:",omitempty"`
	Positions cellOrder         `json:",omitempty"` // the cell of each of Names; nil: they are in order
	Dropped   map[string]string `json:",omitempty"` // kinds of the columns that are not read, as in plan.Manifest
	Dialect   csv.Dialect       `json:",omitzero"`
	Lines     int64             `json:",omitempty"` // the number of lines before the first row
	Blanks    int64             `json:",omitempty"` // empty lines at its very beginning
	CRC       uint32            `json:",omitempty"` // CRC32C of the lines before the first row
	Blank     bool              `json:",omitempty"` // the file is an empty part of a csv dataset
	NoRows    bool              `json:",omitempty"` // it is csv with only a header
	FFM       bool              `json:",omitempty"` // the file is in libffm format
	SharedIDs bool              `json:",omitempty"` // its libffm fields share feature ids
	Colons    bool              `json:",omitempty"` // it has "::" between its cells
	Unpacked  unpackedInfo      `json:",omitzero"`
	Notes     fileNotes         `json:",omitempty"` // of a group of documents
	// Rowless has a bit for each document of a group that was skipped or filtered out. It is nil if there is none.
	Rowless *big.Int `json:",omitempty"`
	// Fields are the fields found in the beginning of a jsonl file. They are only set if the columns may be inferred
	// without scanning all lines.
	Fields []string           `json:",omitempty"`
	Twins  []string           `json:",omitempty"` // see jsonl.Twins
	Header *csv.HeaderPattern `json:",omitempty"` // as in csv.Layout
	Doubt  string             `json:",omitempty"` // the text of a HeaderWarning
	textVectors

	all      csv.Layout       // of a csv file, with the columns that are not read
	measured []columnar.Field // the columns of a text file that has Widths
}

// headReader finds the fileHeader of a file in its first bytes or in its schema. It is immutable.
type headReader struct {
	policy *columnPolicy // which columns are wanted, and under which names
	stored *formatSpec   // the format of the files
	sizes  *sizeLimits   // bound the length of a line
}

// fits reports whether a file was read with the dataset's separator. It is false for a nil header.
func (h *fileHeader) fits(separator byte) bool {
	if h == nil {
		return false
	}
	own := h.Dialect.Comma
	return separator == 0 || h.Blank || own == separator || csv.IsSpace(own) && csv.IsSpace(separator)
}

// headerSet collects distinct headers.
type headerSet struct {
	list    []*fileHeader
	byText  map[string]int
	byValue map[*fileHeader]int
}

func newHeaderSet() *headerSet {
	return &headerSet{byText: map[string]int{}, byValue: map[*fileHeader]int{}}
}

// add returns the index of the header that equals h.
func (s *headerSet) add(h *fileHeader) int {
	i, known := s.byValue[h]
	if known {
		return i
	}
	text, _ := json.Marshal(h) // these types always marshal
	i, known = s.byText[string(text)]
	if !known {
		i = len(s.list)
		s.list = append(s.list, h)
		s.byText[string(text)] = i
	}
	s.byValue[h] = i
	return i
}

// headerError says that the header of a text file is invalid.
type headerError struct{ error }

func (e headerError) Unwrap() error { return e.error }

// mayNeedSeparator reports whether a csv file that failed may be readable with the separator of the files before it.
func (l *Listing) mayNeedSeparator(id plan.SplitID, err error) bool {
	return l.stored.detectsSeparator() && id.File > 0 && id.Separator == 0 && errors.As(err, new(headerError))
}

// openText reads the header of a text file, and takes ownership of it. unpacked describes its binary origin, if any.
func (d *decoder) openText(ctx context.Context, f *textFile, unpacked unpackedInfo, separator byte) (*openSplit, error) {
	h := &fileHeader{Unpacked: unpacked}
	f, head, err := d.recode(ctx, f, h)
	if err != nil {
		return nil, err
	}
	if err := d.heads.readHeader(h, f, head, separator, len(d.files) > 1); err != nil {
		_ = f.close() // read only
		return nil, err
	}
	return &openSplit{header: h, data: f}, nil
}

// readHeader completes h from head, the first bytes of the UTF-8 text f, and makes f begin at its first row. separator is
// that of the dataset's csv files, or 0 to detect it. isPart says that the dataset has other files. The error is a
// headerError.
func (hr *headReader) readHeader(h *fileHeader, f *textFile, head []byte, separator byte, isPart bool) error {
	if bytes.HasPrefix(head, byteOrderMark) {
		f.begin = int64(len(byteOrderMark))
		head = head[f.begin:]
	}
	if isPart && h.Unpacked.formatOfRows(hr.stored).quotes && len(bytes.TrimLeft(head, "\r\n ")) == 0 {
		f.begin = f.size
		h.Blank = true // jobs that write partitioned output often leave empty files
	} else if err := hr.readColumns(f, h, head, separator); err != nil {
		return headerError{param.Errorf(param.Invalid, "%s: %w", h.position(f.path, head), err)}
	}
	return nil
}

// position says where a file's header is, for messages.
func (h *fileHeader) position(path string, head []byte) string {
	blank := len(head) - len(bytes.TrimLeft(head, "\r\n"))
	if h.Unpacked.Format != "" || blank == len(head) {
		return path
	}
	return fmt.Sprintf("%s:%d", path, 1+bytes.Count(head[:blank], []byte{'\n'}))
}

// readColumns finds the columns of a file; head is its beginning.
func (hr *headReader) readColumns(f *textFile, h *fileHeader, head []byte, separator byte) error {
	switch format := h.Unpacked.formatOfRows(hr.stored); {
	case format.name == "text":
		h.Names = []string{cmp.Or(hr.policy.LineColumn, "text")}
	case format.name == "jsonl":
		return hr.readFirstFields(f, h, head)
	case format.quotes:
		return hr.readLayout(f, h, head, cmp.Or(separator, hr.expectedSeparator(head)))
	}
	return nil
}

// readFirstFields finds the fields in the beginning of a jsonl file.
func (hr *headReader) readFirstFields(f *textFile, h *fileHeader, head []byte) error {
	if int64(len(head)) < f.size { // the last line may be cut
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	names := jsonl.Fields(endLine(head))
	if jsonl.ByColumns(head, names) {
		return param.Errorf(param.Invalid, "has a single object keyed by column, as pandas writes by default: write one object per row, with orient=\"records\" and lines=True")
	}
	if hr.policy.matchesNames {
		h.Twins = jsonl.Twins(endLine(head), names)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !hr.policy.selects(name) })
	hr.measureJSON(h, names, endLine(head))
	if !hr.infersFields() || hr.policy.Unlabeled || hr.policy.Spec.Stream && hr.policy.Like != nil {
		h.Fields = names
	}
	return nil
}

// readLayout reads the header of a csv or tsv file.
func (hr *headReader) readLayout(f *textFile, h *fileHeader, head []byte, separator byte) error {
	l, doubt, err := hr.layoutOf(csvHead{endLine(head), int64(len(head)) < f.size-f.begin, separator})
	if err != nil && h.Colons {
		return fmt.Errorf(`%w; its cells are separated by "::", and such MovieLens files have no header: for ratings.dat, set columns: [user, item, rating, timestamp]`, err)
	}
	if err != nil {
		return err
	}
	if len(hr.policy.Columns) == 0 {
		l.Names = hr.withoutCommentMark(l.Names)
	}
	rename, err := renamer(hr.policy.speller(), l.Names)
	if err != nil {
		return err
	}
	if rename != nil {
		l.Names = buffer.Map(l.Names, rename)
	}
	h.all = l
	h.Header = l.Header
	h.Doubt = doubt
	h.Dropped = hr.dropColumns(&l)
	h.Names, h.Dialect, h.Cells, h.Positions = l.Names, l.Dialect, l.Columns, l.Cells
	h.Blanks = int64(bytes.Count(head[:len(head)-len(bytes.TrimLeft(head, "\r\n"))], []byte{'\n'}))
	if next := min(l.Next, len(head)); next > 0 {
		h.skip(f, head[:next])
		h.Lines = int64(bytes.Count(head[:next], []byte{'\n'}))
	}
	hr.measureCSV(h, head[min(l.Next, len(head)):])
	return nil
}

// dropColumns removes unselected columns, and pandas index columns that the job does not name. It returns their kinds.
func (hr *headReader) dropColumns(l *csv.Layout) map[string]string {
	s := hr.policy
	var names []string
	var cells []int
	dropped := map[string]string{}
	for i, name := range l.Names {
		if !s.selects(name) {
			dropped[name] = string(cell.Undecided)
			continue
		}
		if slices.Contains(l.Index, name) && s.isOptIn(columnar.Field{Name: name, Index: true}) && !s.ignores(name) {
			dropped[name] = string(cell.OfIndex)
			continue
		}
		names = append(names, name)
		cells = append(cells, cellOrder(l.Cells).of(i))
	}
	if 0 < len(names) && len(names) < len(l.Names) {
		l.Names, l.Cells = names, cells
	}
	return dropped
}

// skip makes the rows of a file begin after its header.
func (h *fileHeader) skip(f *textFile, header []byte) {
	f.begin += int64(len(header))
	h.CRC = crc32.Checksum(header, castagnoli)
}
