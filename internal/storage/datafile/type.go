package datafile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/param"
)

// HeadBytes is how much of a file's beginning TypeOf looks at.
const HeadBytes = 4096

// Type is a file type, recognized by its first bytes. One of Suffix, Format and advice is set.
type Type struct {
	Name string // for display, with its article
	// Suffix is the extension of a supported compression.
	Suffix string
	// Format is the format of a job that reads the file.
	Format  string
	advice  string // how to make a file that can be read
	matches func(head []byte) bool
}

const (
	pdf     = "a PDF document"
	webPage = "a web page"

	byPandas = "convert it to csv or Parquet, for example with pandas"
	unpack   = "decompress it, or recompress it as .gz, .zst or .bz2"
)

// zipNameOffset is where the name of the first entry of a zip archive begins.
const zipNameOffset = 30

// types are tried in order. Letters alone may also begin a text, so binary bytes must follow.
var types = []Type{
	{Name: "a gzip file", Suffix: ".gz", matches: starts("\x1F\x8B\x08")},
	{Name: "a zstd file", Suffix: ".zst", matches: starts("\x28\xB5\x2F\xFD")},
	{Name: "a bzip2 file", Suffix: ".bz2", matches: func(head []byte) bool {
		return len(head) > 10 && string(head[:3]) == "BZh" && (string(head[4:10]) == "1AY&SY" || string(head[4:10]) == "\x17\x72\x45\x38\x50\x90")
	}},
	{Name: "a Parquet file", Format: "parquet", matches: letters("PAR1", "PARE")},
	{Name: "an Arrow file", Format: "arrow", matches: starts("ARROW1\x00\x00")},
	{Name: "a Feather file", Format: "arrow", matches: letters("FEA1")},
	{Name: "an Arrow stream", Format: "arrow", matches: func(head []byte) bool {
		return len(head) >= 8 && string(head[:4]) == "\xFF\xFF\xFF\xFF" && head[7] == 0
	}},
	// This format has no magic number. It begins with the length of the schema message and the offset of its
	// FlatBuffers table, which are both small and aligned.
	{Name: "an old Arrow stream", Format: "arrow", matches: func(head []byte) bool {
		return len(head) >= 8 && head[0]%8 == 4 && head[2] == 0 && head[3] == 0 && head[4]%4 == 0 && head[4] > 0 && string(head[5:8]) == "\x00\x00\x00"
	}},
	{Name: "an Excel workbook", advice: "save its sheet as csv (UTF-8)", matches: func(head []byte) bool {
		return zipped(head) && (bytes.Contains(head, []byte("xl/")) || bytes.Contains(head, []byte("[Content_Types].xml")))
	}},
	{Name: "an OpenDocument file", advice: "save its sheet as csv (UTF-8)", matches: func(head []byte) bool {
		return zipped(head) && bytes.Contains(head, []byte("application/vnd.oasis.opendocument"))
	}},
	// Only the first array's name is sure to be within the head. It depends on the layout: CSR or CSC, COO, or DIA.
	{Name: "a sparse matrix of SciPy", Format: "npz", matches: func(head []byte) bool {
		return zipped(head) && len(head) > zipNameOffset &&
			starts("indices.npy", "row.npy", "coords.npy", "offsets.npy")(head[zipNameOffset:])
	}},
	{Name: "a NumPy archive", advice: "convert its arrays to csv or Parquet, for example with pandas", matches: func(head []byte) bool {
		return zipped(head) && bytes.Contains(head, []byte(".npy"))
	}},
	{Name: "a zip archive", advice: unpack, matches: zipped},
	{Name: "an old Excel workbook or another Office file", advice: "save its sheet as csv (UTF-8)", matches: starts("\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1")},
	{Name: "an ORC file", advice: "convert it to Parquet, for example with Spark or pyarrow", matches: letters("ORC")},
	{Name: "an Avro file", advice: "convert it to Parquet or jsonl, for example with Spark", matches: starts("Obj\x01")},
	{Name: "a Hadoop SequenceFile", advice: "convert it to Parquet or text, for example with Spark", matches: starts("SEQ\x04", "SEQ\x05", "SEQ\x06")},
	{Name: "a SQLite database", advice: "export the table as csv, for example with sqlite3 -header -csv FILE 'select * from TABLE'",
		matches: starts("SQLite format 3\x00")},
	{Name: "a DuckDB database", advice: "export the table as Parquet, with COPY table TO 'rows.parquet'",
		matches: func(head []byte) bool { return len(head) > 12 && string(head[8:12]) == "DUCK" }},
	{Name: "a Python pickle", advice: byPandas, matches: starts("\x80\x02", "\x80\x03", "\x80\x04", "\x80\x05")},
	{Name: "an R data file", advice: "export it as csv with write.csv(…, row.names = FALSE), or as Parquet with the arrow package",
		matches: starts("RDX2\n", "RDX3\n", "X\n\x00\x00\x00")},
	{Name: "a NumPy array", advice: "convert it to csv or Parquet, for example with pandas", matches: starts("\x93NUMPY")},
	{Name: "an HDF5 file", advice: byPandas, matches: starts("\x89HDF\r\n\x1A\n")},
	{Name: "a MATLAB file", advice: "export it as csv with writetable", matches: letters("MATLAB 5.0 MAT-file")},
	{Name: "a Stata file", advice: byPandas,
		matches: starts("<stata_dta>", "\x71\x01\x01\x00", "\x71\x02\x01\x00", "\x72\x01\x01\x00", "\x72\x02\x01\x00", "\x73\x01\x01\x00", "\x73\x02\x01\x00")},
	{Name: "an SPSS file", advice: byPandas, matches: letters("$FL2", "$FL3")},
	{Name: "a SAS file", advice: byPandas, matches: starts(strings.Repeat("\x00", 12) + "\xC2\xEA\x81\x60")},
	{Name: pdf, advice: "export its table as csv, or its text with pdftotext", matches: starts("%PDF-")},
	{Name: "an xz file", advice: unpack, matches: starts("\xFD7zXZ\x00")},
	{Name: "an lz4 file", advice: unpack, matches: starts("\x04\x22\x4D\x18")},
	{Name: "a 7z archive", advice: unpack, matches: starts("7z\xBC\xAF\x27\x1C")},
	{Name: "a RAR archive", advice: unpack, matches: starts("Rar!\x1A\x07")},
	{Name: "a tar archive", advice: "extract it", matches: func(head []byte) bool { return len(head) >= 262 && string(head[257:262]) == "ustar" }},
	{Name: webPage, advice: "open it in a browser: it may be a login page, or link to the data", matches: func(head []byte) bool {
		text := bytes.ToLower(bytes.TrimLeft(head, "\xEF\xBB\xBF \t\r\n"))
		return bytes.HasPrefix(text, []byte("<!doctype html")) || bytes.HasPrefix(text, []byte("<html")) || bytes.HasPrefix(text, []byte("<table"))
	}},
}

// TypeOf detects a file's type from its first HeadBytes. It returns nil for text and for unknown types.
func TypeOf(head []byte) *Type {
	for i := range types {
		if types[i].matches(head) {
			return &types[i]
		}
	}
	return nil
}

// FormatOf detects a file's data format from its first bytes. It returns "" if they are ambiguous.
func FormatOf(head []byte) string {
	if t := TypeOf(head); t != nil {
		return t.Format
	}
	if starts("%%MatrixMarket ")(head) {
		return "matrix-market"
	}
	if looksLikeJSON(head) {
		return "jsonl"
	}
	return ""
}

// bagOfWords matches the three numbers and the first count of a UCI bag of words, whose name may not show its format.
var bagOfWords = regexp.MustCompile(`^(\d+[ \r]*\n){3}\d+ \d+ \d+\s`)

// quotedCell matches the separator before a cell in quotes, and that cell, also if the end of the head cuts it off.
var quotedCell = regexp.MustCompile(`(^|[,;\t\n])"(?:[^"]|"")*(?:"|$)`)

// Guess is like FormatOf, but also takes text that looks like a table for csv or spaces, and knows uci-bow.
func Guess(head []byte) string {
	switch format := FormatOf(head); {
	case format != "" || TypeOf(head) != nil:
		return format
	case looksLikeTable(head) || looksLikeTable(quotedCell.ReplaceAll(head, []byte("${1}x"))):
		return "csv"
	case bagOfWords.Match(head):
		return "uci-bow"
	case looksSpaced(head):
		return "spaces"
	}
	return ""
}

// Head returns the first bytes of a regular local file, after gzip decompression. It returns nil on errors.
func Head(path string) []byte {
	if !isRegular(path) {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close() // read only
	r := bufio.NewReader(f)
	head, _ := r.Peek(HeadBytes)
	if t := TypeOf(head); t == nil || t.Suffix != ".gz" {
		return head
	}
	z, err := gzip.NewReader(r)
	if err != nil {
		return nil
	}
	head = make([]byte, HeadBytes)
	n, _ := io.ReadFull(z, head)
	return head[:n]
}

// looksLikeJSON reports whether a text begins with an object of JSON.
func looksLikeJSON(head []byte) bool {
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(bytes.TrimPrefix(head, []byte("\xEF\xBB\xBF")), " \t\r\n"), []byte("{"))
	rest = bytes.TrimLeft(rest, " \t\r\n")
	return ok && len(rest) > 0 && (rest[0] == '"' || rest[0] == '}')
}

// looksLikeTable reports whether a text begins with lines of cells: at least three lines with as
// many commas, tabs, semicolons or "::" each, and no pair of libsvm such as 3:0.5.
func looksLikeTable(head []byte) bool {
	var lines [][]byte
	for line := range bytes.Lines(head[:bytes.LastIndexByte(head, '\n')+1]) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	if len(lines) < 3 || slices.ContainsFunc(bytes.Fields(lines[0]), isPair) || isBinary(head) {
		return false
	}
	return slices.ContainsFunc([]string{",", "\t", ";", "::"}, func(separator string) bool {
		n := bytes.Count(lines[0], []byte(separator))
		return n > 0 && !slices.ContainsFunc(lines, func(line []byte) bool { return bytes.Count(line, []byte(separator)) != n })
	})
}

// isPair reports whether a word is a feature of libsvm.
func isPair(word []byte) bool {
	id, value, ok := bytes.Cut(word, []byte{':'})
	_, wrongID := strconv.ParseUint(string(id), 10, 64)
	_, wrongValue := strconv.ParseFloat(string(value), 64)
	return ok && wrongID == nil && wrongValue == nil
}

// Check returns an error if a file of type t, which may be nil, cannot be read as format.
func (t *Type) Check(path, format string) error {
	switch {
	case t == nil || t.Format != "" && t.Format == format || t.advice != "" && format == "text" && t.Name == webPage:
		return nil
	case t.Format != "":
		return param.Errorf(param.Invalid, "%s: is %s, not %s: use the format %s", path, t.Name, format, t.Format)
	case t.Suffix != "":
		return param.Errorf(param.Invalid, "%s: is %s inside a compressed file: decompress it", path, t.Name)
	}
	return param.Errorf(param.Invalid, "%s: is %s, which cannot be read: %s", path, t.Name, t.advice)
}

func starts(magics ...string) func(head []byte) bool {
	return func(head []byte) bool {
		return slices.ContainsFunc(magics, func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) })
	}
}

func letters(magics ...string) func(head []byte) bool {
	matches := starts(magics...)
	return func(head []byte) bool { return matches(head) && isBinary(head) }
}

// isBinary reports whether there are control characters that no text has.
func isBinary(head []byte) bool {
	return slices.ContainsFunc(head, func(c byte) bool { return c < '\t' || c > '\r' && c < ' ' && c != 0x1B })
}

func zipped(head []byte) bool { return bytes.HasPrefix(head, []byte("PK\x03\x04")) }
