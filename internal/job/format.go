package job

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"parley/internal/storage/datafile"
	"parley/internal/storage/partition"
)

// Documents is the format in which each file is one row.
const Documents = "documents"

// MatrixMarket is the format of scipy.io.mmwrite and of gensim's corpora.
const MatrixMarket = "matrix-market"

// NPZ is the format of scipy.sparse.save_npz.
const NPZ = "npz"

// Spaces is the format of tables whose cells are separated by spaces.
const Spaces = "spaces"

// Formats by what their rows are made of.
var (
	delimitedFormats = []string{"csv", "tsv", Spaces}
	// columnFormats have named cells.
	columnFormats    = slices.Concat(delimitedFormats, []string{"jsonl", "arrow", "parquet", Documents})
	numberFormats    = []string{"libsvm", "uci-bow", MatrixMarket, NPZ, "idx"} // numbered values
	textFormats      = slices.Concat(columnFormats, []string{"text", "uci-bow", MatrixMarket, NPZ})
	hashFormats      = slices.Concat(columnFormats, []string{"libsvm", "vw", "text", "uci-bow", MatrixMarket, NPZ})
	labelFileFormats = []string{"uci-bow", MatrixMarket, NPZ, "idx"} // labels in a file of their own
	vocabFileFormats = []string{"uci-bow", MatrixMarket, NPZ}        // column names in a file of their own
	labelFormats     = slices.Concat(columnFormats, labelFileFormats)
	tokenFormats     = slices.Concat(columnFormats, []string{"text"}) // documents that need tokenization
	// encodedFormats are stored as text.
	encodedFormats = slices.Concat(delimitedFormats, []string{"jsonl", "libsvm", "vw", "text", Documents, "uci-bow", MatrixMarket})
)

// IsDelimited reports whether a format is text with a separator between its cells, and perhaps a header.
func IsDelimited(format string) bool { return slices.Contains(delimitedFormats, format) }

// HasEncoding reports whether the files of a format are text.
func HasEncoding(format string) bool { return slices.Contains(encodedFormats, format) }

// HasLabelFile reports whether the labels of a format are in a separate file.
func HasLabelFile(format string) bool { return slices.Contains(labelFileFormats, format) }

// HasVocabFile reports whether a format is a bag of words, whose columns a model matches by their vocabulary file.
func HasVocabFile(format string) bool { return slices.Contains(vocabFileFormats, format) }

// MatchedVocab returns the vocabulary file by which a model matches the columns of a dataset, if there is one. That of
// libsvm rows only names the columns of a new model.
func (s *Source) MatchedVocab() string {
	if !HasVocabFile(s.Format) {
		return ""
	}
	return s.Vocab.Full()
}

// formatOfSuffix maps file extensions to formats. Others, such as .txt and .dat, are ambiguous.
var formatOfSuffix = map[string]string{
	".svm": "libsvm", ".libsvm": "libsvm", ".vw": "vw", ".csv": "csv", ".tsv": "tsv",
	".jsonl": "jsonl", ".ndjson": "jsonl", ".arrow": "arrow", ".feather": "arrow", ".ipc": "arrow",
	".parquet": "parquet", ".pq": "parquet", ".json": "jsonl", ".mm": MatrixMarket, ".mtx": MatrixMarket,
	".npz": NPZ,
}

// FormatOf infers the format from the name of a file, glob or URL: from its extension before .gz, .zst or .bz2, or from
// the usual names of uci-bow and idx files (docword*.txt, *-ubyte). It returns "" for other names.
func FormatOf(name string) string {
	name = strings.ToLower(name)
	if strings.HasPrefix(name, "http://") || strings.HasPrefix(name, "https://") {
		name, _, _ = strings.Cut(name, "#")
		name, _, _ = strings.Cut(name, "?")
	}
	name = path.Base(name)
	for _, suffix := range []string{".gz", ".zst", ".bz2"} {
		if short, ok := strings.CutSuffix(name, suffix); ok {
			name = short
			break
		}
	}
	switch {
	case strings.HasSuffix(name, "-ubyte"):
		return "idx"
	case strings.HasPrefix(name, "docword") && strings.HasSuffix(name, ".txt"):
		return "uci-bow"
	}
	return formatOfSuffix[path.Ext(name)]
}

// FormatAt infers the format of the data at a path from the names of its files, the first bytes of the first file, or
// the path itself, in that order. It only opens local files of the selected partitions, and returns "" if the format is
// unknown.
func FormatAt(path string, selected *partition.Selector) string {
	return formatAt(path, selected, datafile.FormatOf)
}

// GuessAt is like FormatAt, but also takes text that looks like a table for csv or spaces, and files of prose for
// documents.
func GuessAt(path string, selected *partition.Selector) string {
	if HoldsDocuments(path, selected) {
		return Documents
	}
	return formatAt(path, selected, datafile.Guess)
}

func formatAt(path string, selected *partition.Selector, formatOf func(head []byte) string) string {
	if table, _ := datafile.MetadataFile(path); table != "" || Location(path).IsStore() {
		return "parquet" // the format of a table's files, and of staged rows
	}
	if _, is := Location(path).Command(); is {
		return "csv" // most commands can write it
	}
	if scheme.MatchString(path) {
		return FormatOf(path)
	}
	if datafile.TableIn(path) != "" {
		return "parquet"
	}
	files, _ := filesAt(path, selected) // the reader reports the error later
	for _, file := range files {
		if format := FormatOf(file); format != "" {
			return format
		}
	}
	for _, file := range files {
		if head := datafile.Head(file); len(head) > 0 {
			return cmp.Or(formatOf(head), FormatOf(path))
		}
	}
	return FormatOf(path)
}

// filesAt returns the local files from which the format of a path is inferred.
func filesAt(path string, selected *partition.Selector) ([]string, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil && strings.ContainsAny(path, "*?["):
		return selected.Glob(path)
	case err != nil:
		return nil, err
	case !info.IsDir():
		return []string{path}, nil
	}
	files, others, err := selected.List(path)
	if len(files) == 0 && len(others) > 0 && err == nil {
		tree, err := datafile.Walk(path, nil)
		return tree.Nested, err
	}
	return files, err
}

// HoldsDocuments reports whether a local directory or glob consists mostly of prose.
func HoldsDocuments(path string, selected *partition.Selector) bool {
	files, _ := filesAt(path, selected) // the reader reports the error later
	return !slices.Contains(files, path) && AreDocuments(files, func(i int) []byte { return datafile.Head(files[i]) })
}

// HoldsDocumentsWith is HoldsDocuments for a reader that needs a column of the format documents, such as folder. It also
// accepts subdirectories of prose beside other files, such as a list of their sources, unless one of these is a table
// with that column.
func HoldsDocumentsWith(path string, selected *partition.Selector, column string) bool {
	if HoldsDocuments(path, selected) {
		return true
	}
	if entries, _ := datafile.ReadDir(path); selected != nil && len(entries.Partitions) > 0 {
		return false // a partitioned table, whose excluded directories must not be listed
	}
	tree, _ := datafile.Walk(path, nil) // the reader reports the error later
	hasColumn := func(file string) bool {
		head := datafile.Head(file)
		header, _, _ := strings.Cut(string(head), "\n")
		names := strings.FieldsFunc(header, func(r rune) bool { return strings.ContainsRune(",;|\t\r\"\uFEFF", r) })
		return slices.Contains(names, column)
	}
	nested := tree.Nested
	return len(nested) > len(tree.Files) && !slices.ContainsFunc(tree.Files, hasColumn) &&
		AreDocuments(nested, func(i int) []byte { return datafile.Head(nested[i]) })
}

// AreDocuments reports whether most of a sample of files are prose. head returns the first bytes of one.
func AreDocuments(files []string, head func(i int) []byte) bool {
	const sample = 15
	if len(files) == 1 && datafile.TypeOf(head(0)) != nil { // such as a login page in place of a download
		return false
	}
	votes := 0
	for i := 0; i < len(files); i += ceilDiv(len(files), sample) {
		if FormatOf(files[i]) != "" {
			votes--
		} else if h := head(i); datafile.IsProse(h) {
			votes++
		} else if datafile.Guess(h) != "" || len(h) > 0 && !slices.Contains(h, 0) { // empty files and images do not count
			votes--
		}
	}
	return votes > 0
}

// formatRule lists the formats that a key applies to.
type formatRule struct {
	key     string
	formats []string
}

// Which formats the keys of data, of its sources and of data.text are for.
var (
	dataKeyFormats = []formatRule{
		{"hash", hashFormats}, {"text", textFormats}, {"label", labelFormats}, {"weight", columnFormats},
		{"exposure", columnFormats}, {"offset", columnFormats}, {"features", columnFormats},
		{"min_count", columnFormats}, {"missing", columnFormats}, {"read", columnFormats}, {"split", columnFormats}, {"scale", numberFormats},
		{"group", slices.Concat(columnFormats, []string{"libsvm"})},
	}
	sourceKeyFormats = []formatRule{
		{"columns", delimitedFormats}, {"catalog", []string{"parquet"}}, {"version", []string{"parquet"}},
		{"as_of", []string{"parquet"}}, {"where", columnFormats}, {"select", columnFormats}, {"encoding", encodedFormats},
		{"labels", labelFileFormats}, {"vocab", slices.Concat(vocabFileFormats, []string{"libsvm"})},
	}
	textKeyFormats = []formatRule{
		{"field", columnFormats}, {"label", columnFormats}, {"max_terms", tokenFormats},
		{"stop", tokenFormats}, {"lowercase", tokenFormats}, {"analyzer", tokenFormats}, {"ngrams", tokenFormats},
		{"numbers", tokenFormats}, {"stem", tokenFormats}, {"phrases", tokenFormats},
	}
)

// compatibleFormats reports whether rows of two formats can have features in common.
func compatibleFormats(a, b string, text bool) bool {
	both := func(formats []string) bool { return slices.Contains(formats, a) && slices.Contains(formats, b) }
	return a == b || both(columnFormats) || both(numberFormats) || text && both(textFormats)
}

// HasSparseRows reports whether the training rows have terms, or are features already.
func (d *Data) HasSparseRows() bool {
	return d.Text != nil || !slices.Contains(columnFormats, d.Train.RowFormat())
}

// FormatByColumns returns the format of a source whose name and content do not tell it: csv if it names its columns,
// since that reader finds the separator that gives so many, and otherwise "".
func (s *Source) FormatByColumns() string {
	if len(s.Columns) == 0 {
		return ""
	}
	return "csv"
}
