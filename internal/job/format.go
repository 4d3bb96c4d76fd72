package job

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/datafile"
)

// Formats by what their rows are made of.
var (
	columnFormats = []string{"csv", "tsv", "jsonl", "arrow", "parquet"} // named cells
	numberFormats = []string{"libsvm", "uci-bow", "idx"}                // numbered values
	textFormats   = slices.Concat(columnFormats, []string{"text", "uci-bow"})
	hashFormats   = slices.Concat(columnFormats, []string{"libsvm", "vw", "text", "uci-bow"})
	besideFormats = []string{"uci-bow", "idx"} // labels in a file of their own
	labelFormats  = slices.Concat(columnFormats, besideFormats)
	tokenFormats  = slices.Concat(columnFormats, []string{"text"}) // documents that are yet to be cut into words
)

// formatOfSuffix are the suffixes of files that say which format they are of.
// Others, such as .txt and .dat, are used for any.
var formatOfSuffix = map[string]string{
	".svm": "libsvm", ".libsvm": "libsvm", ".vw": "vw", ".csv": "csv", ".tsv": "tsv",
	".jsonl": "jsonl", ".ndjson": "jsonl", ".arrow": "arrow", ".feather": "arrow", ".ipc": "arrow",
	".parquet": "parquet", ".pq": "parquet", ".json": "jsonl",
}

// FormatOf returns the format that the name of a file, a glob or a URL tells: by
// the suffix before .gz, .zst or .bz2, or by the names that uci-bow and idx files
// go by (docword*.txt and *-ubyte). It is "" when the name tells nothing, and then
// a job's default is libsvm.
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

// FormatAt returns the format of the data at a path: what the names of its files say, else what
// the first bytes of the first file say, else what FormatOf says of the path. It looks at files of
// this machine alone, and returns "" if nothing tells.
func FormatAt(path string) string { return formatAt(path, datafile.FormatOf) }

// GuessAt is FormatAt for callers who know nothing else of the data: text that looks like a table
// is csv to them.
func GuessAt(path string) string { return formatAt(path, datafile.Guess) }

func formatAt(path string, formatOf func(head []byte) string) string {
	if table, _ := datafile.MetadataFile(path); table != "" {
		return "parquet" // which the files of a table are
	}
	if IsStore(path) {
		return "parquet" // which its rows are written to
	}
	if _, is := Command(path); is {
		return "csv" // which most commands can write
	}
	if scheme.MatchString(path) {
		return FormatOf(path)
	}
	files := []string{path}
	if datafile.TableIn(path) != "" {
		return "parquet"
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		files, _ = datafile.List(path) // who reads the directory says what is wrong
		if len(files) == 0 {
			tree, _ := datafile.Walk(path, nil)
			files = tree.Nested
		}
	} else if err != nil {
		files, _ = filepath.Glob(path)
	}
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

// formatRule lists the formats that a key applies to.
type formatRule struct {
	key     string
	formats []string
}

// Which formats the keys of data, of its sources and of data.text are for.
var (
	dataRules = []formatRule{
		{"hash", hashFormats}, {"text", textFormats}, {"label", labelFormats}, {"weight", columnFormats},
		{"exposure", columnFormats}, {"offset", columnFormats}, {"features", columnFormats}, {"missing", columnFormats}, {"read", columnFormats}, {"split", columnFormats}, {"scale", numberFormats},
	}
	sourceRules = []formatRule{
		{"columns", []string{"csv", "tsv"}}, {"catalog", []string{"parquet"}}, {"version", []string{"parquet"}}, {"as_of", []string{"parquet"}}, {"where", columnFormats}, {"select", columnFormats}, {"labels", besideFormats}, {"vocab", []string{"uci-bow"}},
	}
	textRules = []formatRule{
		{"field", columnFormats}, {"label", columnFormats}, {"max_terms", tokenFormats},
		{"stop", tokenFormats}, {"lowercase", tokenFormats}, {"analyzer", tokenFormats}, {"ngrams", tokenFormats},
	}
)

// compatibleFormats reports whether rows of two formats can have features in common.
func compatibleFormats(a, b string, text bool) bool {
	for _, formats := range [][]string{columnFormats, numberFormats} {
		if slices.Contains(formats, a) && slices.Contains(formats, b) {
			return true
		}
	}
	return a == b || text && slices.Contains(textFormats, a) && slices.Contains(textFormats, b)
}

// HasSparseRows reports whether the training rows have terms, or are features already.
func (d *Data) HasSparseRows() bool {
	return d.Text != nil || !slices.Contains(columnFormats, d.Train.RowFormat())
}
