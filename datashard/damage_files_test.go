package datashard

import (
	"bytes"
	"embed"
	"encoding/binary"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/feature/fitting"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

//go:embed testdata/damage
var damageFiles embed.FS

// stored is a file of testdata/damage.
func stored(name string) string {
	b, err := damageFiles.ReadFile("testdata/damage/" + name)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// file is damage of one file with a name.
func named(name, content, format string, spec fitting.Spec, want string) damageCase {
	return damageCase{files: []string{name, content}, source: Source{Format: format, Spec: spec}, want: want}
}

func (c damageCase) of(kind param.ErrorKind) damageCase { c.kind = kind; return c }

// arrayOf is an idx file of bytes.
func arrayOf(kind byte, sizes []uint32, elements string) string {
	b := []byte{0, 0, kind, byte(len(sizes))}
	for _, n := range sizes {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return string(b) + elements
}

// parquetOf is a Parquet file of number columns y and another, and the rows
// 1, 2 and so on in both.
func parquetOf(name string, rows int) string {
	var out bytes.Buffer
	w, err := columnar.NewParquetWriter(&out, columnar.Schema{Fields: []columnar.Field{{Name: "y", Kind: table.Number, Type: "double"}, {Name: name, Kind: table.Number, Type: "double"}}})
	b := &table.Batch{Rows: rows, Columns: []table.Column{{Kind: table.Number}, {Kind: table.Number}}}
	for i := range b.Columns {
		for row := range rows {
			b.Columns[i].Numbers = append(b.Columns[i].Numbers, float64(row+1))
		}
	}
	return finished(&out, w, err, func() error { return w.Table(b) })
}

// sparseOf is a Parquet file of sparse rows.
func sparseOf(s columnar.Schema, rows *batch.CSR) string {
	s.Sparse = true
	var out bytes.Buffer
	w, err := columnar.NewParquetWriter(&out, s)
	return finished(&out, w, err, func() error { return w.Sparse(rows) })
}

func finished(out *bytes.Buffer, w columnar.Writer, err error, write func() error) string {
	if err == nil {
		err = write()
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		panic(err)
	}
	return out.String()
}

var (
	two     = &batch.CSR{Labels: []float32{1, 0}, Offsets: []uint32{0, 2, 3}, Columns: []uint32{0, 4, 2}, Values: []float32{1, 2, 3}}
	images  = arrayOf(8, []uint32{2, 1, 2}, "\x01\x02\x03\x04")
	docword = "2\n3\n2\n1 1 1\n2 3 4\n"
)

// damagedFiles are files that are not what they should be.
var damagedFiles = []damageCase{
	named("x.csv.gz", gzipped(strings.Repeat("y,x\n1,2\n", 999))[:40], "csv", label(numberX), "x.csv.gz: the gzip data is truncated: copy or download it again; if gzip -t accepts it, remove the few bytes after its end, such as a newline"),
	named("x.csv.gz", "y,x\n1,2\n", "csv", label(numberX), "x.csv.gz: is not gzip data: correct the file's suffix"),
	named("x.csv.bz2", gzipped("y,x\n1,2\n"), "csv", label(numberX), "x.csv.bz2: is not bzip2 data: correct the file's suffix"),
	named("x.csv.zst", zstdded("y,x\n1,2\n")[:9], "csv", label(numberX), "x.csv.zst: the zstd data is truncated: copy or download it again"),
	named("x.csv.gz", gzipped(gzipped("y,x\n1,2\n")), "csv", label(numberX), "x.csv.gz: is a gzip file inside a compressed file: decompress it"),
	named("x.csv.gz", gzipped("y,x\n1,2\n0,z\n"), "csv", label(numberX), `x.csv.gz:3: x "z" is not a number: correct it, or add it to data.missing if it marks a missing value`),
	named("x.zip", "PK\x03\x04", "csv", label(numberX), "x.zip: cannot read .zip files: decompress it, or recompress it as .gz, .zst or .bz2"),

	named("x.parquet", "y,x\n1,2\n3,4\n5,6\n", "parquet", label(numberX), "x.parquet: is not a Parquet file: correct the file's suffix or the format"),
	named("x.parquet", "", "parquet", label(numberX), "x.parquet: is too short for a Parquet file: copy or download it again, or correct the format"),
	named("x.parquet", "PAR1", "parquet", label(numberX), "x.parquet: is too short for a Parquet file: copy or download it again, or correct the format"),
	named("x.parquet", parquetOf("x", 9)[:100], "parquet", label(numberX), "x.parquet: the file is truncated: copy or download it again").of(param.Corrupt),
	named("x.parquet", damageAt(parquetOf("x", 9), -10), "parquet", label(numberX), "x.parquet: the file is corrupt: copy or write it again (the metadata is malformed)").of(param.Corrupt),
	named("x.parquet", parquetOf("x", 0), "parquet", label(numberX), "x.parquet: no rows: give data with at least one"),
	named("x.parquet", parquetOf("z", 3), "parquet", label(numberX), `x.parquet: data.features[0].numeric: no column "x"; did you mean y? the columns are y, z`),
	named("x.parquet.gz", gzipped(parquetOf("x", 3)), "parquet", label(numberX), ""),
	named("x.parquet", parquetOf("x", 3), "arrow", label(numberX), "x.parquet: is a Parquet file, not arrow: use the format parquet"),
	named("x.csv", parquetOf("x", 3), "csv", label(numberX), "x.csv: is a Parquet file, not csv: use the format parquet"),
	named("x.parquet", parquetOf("x", 3), "parquet", asking(job.Quality{Range: map[string][]float64{"x": {0, 2}}}), "x.parquet:3: x 3 is not between 0 and 2, as data.quality.range requires"),
	named("x.parquet", stored("list.parquet"), "parquet", label(job.Feature{Numeric: "box.a"}), `x.parquet: data.features[0].numeric: no column "box.a"; the columns are y; columns of unsupported types are not read: "tags" (list), "box" (struct): store them as numbers, text or timestamps`),
	named("x.parquet", stored("list.parquet"), "parquet", label(numberX), `x.parquet: data.features[0].numeric: no column "x"; did you mean y? the columns are y; columns of unsupported types are not read: "tags" (list), "box" (struct): store them as numbers, text or timestamps`),
	named("x.parquet", stored("time.parquet"), "parquet", label(job.Feature{Time: "t", Parts: []string{"hour"}}), `x.parquet:1: t "00:00:00.001" is not a time: write it as 2001-01-31 07:05 or 2001-01-31T07:05:09Z, or as 10 digits of seconds since 1970`),
	named("x.parquet", sparseOf(columnar.Schema{}, two), "parquet", fitting.Spec{}, ""),
	named("x.parquet", sparseOf(columnar.Schema{Columns: 3}, two), "parquet", fitting.Spec{}, "x.parquet: row 1: index 5 exceeds the 3 columns of the file: correct parley.columns"),
	named("x.parquet", sparseOf(columnar.Schema{}, two), "parquet", label(numberX), "x.parquet: data.label: this format has no named columns: remove the key, or use a format with columns such as csv\ndata.features: this format has no named columns: remove the key, or use a format with columns such as csv"),
	named("x.parquet", sparseOf(columnar.Schema{Fields: []columnar.Field{{Name: "exposure"}}}, two), "parquet", fitting.Spec{}, "x.parquet: the exposure column of sparse rows is not supported: remove it"),
	named("x.parquet", sparseOf(columnar.Schema{}, &batch.CSR{Labels: []float32{1}, Offsets: []uint32{0, 2}, Columns: []uint32{4, 2}, Values: []float32{1, 2}}), "parquet", fitting.Spec{}, "x.parquet: row 1: index 3 comes after 5: sort the indices of a row"),

	named("x.arrow", "y,x\n1,2\n", "arrow", label(numberX), "x.arrow: is not Arrow IPC data: correct the file's suffix or the format"),
	named("x.arrow", damageAt(stored("list.arrow"), -8), "arrow", label(numberX), "x.arrow: the file is corrupt: copy or write it again (refers to 16711976 bytes at -16710992, but the file has 994)").of(param.Corrupt),
	named("x.arrow", stored("list.arrow")[:500], "arrow", label(numberX), "x.arrow: the file is truncated: copy or download it again").of(param.Corrupt),
	named("x.arrow", stored("list.arrow"), "arrow", label(numberX), ""),
	named("x.arrow", stored("lists.arrow"), "arrow", label(numberX), `x.arrow: has no numeric, text or timestamp column; columns of unsupported types are not read: "tags" (list<item: utf8, nullable>): store them as numbers, text or timestamps`),
	named("x.arrow", stored("dictionary.arrow"), "arrow", label(job.Feature{Category: "color"}), ""),
	named("x.arrow", stored("dictionary.arrow"), "arrow", label(job.Feature{Numeric: "color"}), "x.arrow: 2 of 3 rows are bad (number 2), and data.quality.max_bad_rows is 0: correct them, or allow more\n  x.arrow:1: color \"red\" is not a number: correct it, or add it to data.missing if it marks a missing value\n  x.arrow:3: color \"green\" is not a number: correct it, or add it to data.missing if it marks a missing value"),
	named("x.arrow", stored("list.arrow"), "arrow", label(job.Feature{Category: "c"}, numberX), `x.arrow: data.features[0].category: no column "c"; did you mean y? the columns are y, x; columns of unsupported types are not read: "tags" (list<item: utf8, nullable>): store them as numbers, text or timestamps`),
	named("x.arrow", stored("wide.arrow"), "arrow", label(job.Feature{Category: "id"}), ""),
	named("x.arrow", stored("bytes.arrow"), "arrow", label(numberX), ""),
	named("x.arrow", stored("bytes.arrow"), "arrow", label(job.Feature{Category: "raw"}), ""),
	named("x.arrow", stored("lines.arrow"), "arrow", label(numberX), `x.arrow:3: x "abc" is not a number: correct it, or add it to data.missing if it marks a missing value`),

	named("x", "\x00\x00\x07\x01abcd", "idx", fitting.Spec{}, "x: has the unknown idx element type 07: give a file of type 08, 09, 0B, 0C, 0D or 0E"),
	named("x", "1 1:1\n", "idx", fitting.Spec{}, "x: is not an idx file: it begins with the bytes 31 20 31 3A, not with 00 00: give a file such as train-images-idx3-ubyte"),
	named("x", "\x00\x00", "idx", fitting.Spec{}, "x: ends within the header, at byte 2: copy or download it again"),
	named("x", images[:len(images)-1], "idx", fitting.Spec{}, "x: ends within row 2 of 2, at byte 19: copy or download it again"),
	named("x", images+"\x05", "idx", fitting.Spec{}, "x: has trailing bytes after its 2 x 1 x 2 elements, from byte 20 on: copy or download it again"),
	named("x", arrayOf(8, []uint32{2}, "\x01\x02"), "idx", fitting.Spec{}, "x: has one dimension, like a label file: give the image file, with 2 to 4 dimensions"),
	named("x", arrayOf(8, []uint32{0, 2}, ""), "idx", fitting.Spec{}, "x: no rows: give data with at least one"),
	named("x", arrayOf(8, []uint32{1 << 31, 1 << 14, 1 << 14}, ""), "idx", fitting.Spec{}, "x: has rows of 16384 x 16384 elements, more than the limit of 268435455"),
	named("x", arrayOf(0x0D, []uint32{1, 1}, "\x7F\x80\x00\x00"), "idx", fitting.Spec{}, "x: element 1 of row 1 is not finite (+Inf): remove the row"),
	named("x", images, "idx", label(numberX), "x: data.label: this format has no named columns: remove the key, or use a format with columns such as csv\ndata.features: this format has no named columns: remove the key, or use a format with columns such as csv"),
	labelled([]string{"x", images, "labels", arrayOf(8, []uint32{3}, "\x00\x01\x02")}, "idx", "labels: has 3 labels, but x has 2 rows: give the matching labels"),
	labelled([]string{"x", images, "labels", images}, "idx", "labels: has 3 dimensions, but labels have one: give the label file"),
	labelled([]string{"x", images, "labels", "1\n0\n"}, "idx", "labels: is not an idx file: it begins with the bytes 31 0A 30 0A, not with 00 00: give a file such as train-images-idx3-ubyte"),
	labelled([]string{"x", images, "nothing", ""}, "idx", "labels: no such file or directory: correct the path"),
	labelled([]string{"x", images, "labels/a", "", "labels/b", ""}, "idx", "labels: matches 2 files: give exactly one"),

	named("x", "2\n3\n3\n1 1 1\n2 3 4\n", "uci-bow", fitting.Spec{}, "x: has 2 counts, but the header declares 3: copy or download it again, or correct the header"),
	named("x", "2\n3\n1\n1 1 1\n2 3 4\n", "uci-bow", fitting.Spec{}, "x:5: exceeds the 1 counts that the header declares"),
	named("x", "1\n3\n2\n1 1 1\n2 3 4\n", "uci-bow", fitting.Spec{}, "x:5: document 2 exceeds the 1 that the header declares"),
	named("x", "2\n2\n2\n1 1 1\n2 3 4\n", "uci-bow", fitting.Spec{}, "x:5: word 3 exceeds the 2 that the header declares"),
	named("x", "2\n3\n2\n2 1 1\n1 3 4\n", "uci-bow", fitting.Spec{}, "x:5: document 1 comes after 2: sort the lines by document"),
	named("x", "2\n3\n2\n1 1 1\n1 1 4\n", "uci-bow", fitting.Spec{}, "x:5: word 1 of document 1 is repeated (also in line 4): sum the two counts"),
	named("x", "2\n3\n2\n1 1 1e999\n2 3 4\n", "uci-bow", fitting.Spec{}, `x:4: count "1e999" is not an integer: write it in plain decimal digits`),
	named("x", "2\n3\n2\n1 1 １２\n2 3 4\n", "uci-bow", fitting.Spec{}, `x:4: count "１２" is not an integer: write it in plain decimal digits`),
	named("x", "2\n3\n2\n1 1\n2 3 4\n", "uci-bow", fitting.Spec{}, "x:4: has 2 fields: expected document, word and count, separated by spaces"),
	named("x", "9999999999\n3\n0\n", "uci-bow", fitting.Spec{}, "x:3: the header declares 9999999999 documents, more than the limit of 2147483647"),
	named("x", "a b c\n", "uci-bow", fitting.Spec{}, `x:1: number of documents "a b c" is not an integer: write it in plain decimal digits (the first three lines are the numbers of documents, words and counts)`),
	named("x", "2\n", "uci-bow", fitting.Spec{}, "x:1: ends within the header: the first three lines are the numbers of documents, words and counts"),
	named("x", "", "uci-bow", fitting.Spec{}, "x:1: ends within the header: the first three lines are the numbers of documents, words and counts"),
	named("x", "0\n0\n0\n", "uci-bow", fitting.Spec{}, "x: no rows: give data with at least one"),
	labelled([]string{"x", docword, "labels", "1\n"}, "uci-bow", "labels: has 1 labels, but x has 2 documents: give one label per document"),
	labelled([]string{"x", docword, "labels", "1\nspam\n"}, "uci-bow", `mixed label types: label 1 (labels:1) is a number, but label "spam" (labels:2) is a string: use one type, or data.label.map`),
	labelled([]string{"x", docword, "labels", "1\n0\n1\n"}, "uci-bow", "labels:3: has more labels than x has documents (2)"),
	worded([]string{"x", docword, "vocab", "a\nb\n"}, "vocab: has 2 words, but the documents have 3: give the matching vocabulary"),
	worded([]string{"x", docword, "vocab", "a\nb\na\n"}, `vocab:3: word "a" is repeated (also in line 1): words must be unique`),
	worded([]string{"x", docword, "vocab", "a\nb\n\xff\n"}, "vocab:3: is binary data, not text: give one word per line, or set data.train.encoding or --encoding"),
	worded([]string{"x", docword, "none", ""}, "vocab: no such file or directory: correct the path"),
	worded([]string{"x", docword, "vocab", "a\nb\nc\n"}, ""),
	worded([]string{"x", docword, "vocab.gz", "a\nb\nc\n"}, "vocab: no such file or directory: correct the path"),

	{files: []string{"x.csv", "1,2\n0,3,4\n"}, source: Source{Format: "csv", Columns: []string{"y", "x"}, Spec: label(numberX)}, want: "x.csv:2: has 3 cells, but 2 columns are named: correct the row or the names"},
	{files: []string{"x.csv", "1,2,3\n"}, source: Source{Format: "csv", Columns: []string{"y", "x"}, Spec: label(numberX)}, want: "x.csv:1: has 3 cells, but 2 columns are named: correct the row or the names"},
	{files: []string{"x.csv", "x,y\n1,2\n"}, source: Source{Format: "csv", Columns: []string{"y", "x"}, Spec: label(numberX)}, want: `x.csv:1: x "y" is not a number: correct it, or add it to data.missing if it marks a missing value`},
	{files: []string{"a.csv", "y,x\n1,2\n", "b.csv", "y,z\n1,2\n"}, path: ".", source: Source{Format: "csv", Spec: label(numberX)}, want: `b.csv:1: has no column "x", which a.csv has: all files must have the same columns (this one has y, z)`},
	{files: []string{"a.csv", "y,x\n1,2\n", "b.csv", "y,v,z\n1,2,3\n"}, path: ".", source: Source{Format: "csv", Spec: label(numberX)}, want: `a.csv:1: has no column "v", which b.csv has: all files must have the same columns (this one has y, x)`},
	{files: []string{"a.csv", "\n", "b.csv", "\n"}, path: ".", source: Source{Format: "csv", Spec: label(numberX)}, want: "a.csv: no rows: give data with at least one"},
	{files: []string{"a.csv", "y,x\n1,2\n", "b.csv", "y,x\n1,2\n0,3\nspam,4\n"}, path: ".", source: Source{Format: "csv", Spec: label(numberX)}, want: `mixed label kinds: label 1 (a.csv:2) is a number, but label "spam" (b.csv:4) is a name: use one kind, or data.label.map; data.read.COLUMN=category makes each a class, and data.missing declares a missing label`},
	{files: []string{"a.csv", "y,x\n1,2\n", "b.csv.gz", gzipped("y,x\n1,2\n")[:30]}, path: "*", source: Source{Format: "csv", Spec: label(numberX)}, want: "b.csv.gz: the gzip data is truncated: copy or download it again; if gzip -t accepts it, remove the few bytes after its end, such as a newline"},
	{files: []string{"a.csv", "y,x\n1,2\n", "b.csv", "\n\ny,z\n"}, path: "*.csv", source: Source{Format: "csv", Spec: label(numberX)}, want: `b.csv:3: has no column "x", which a.csv has: all files must have the same columns (this one has y, z)`},
	{files: []string{"a.parquet", parquetOf("x", 1), "b.parquet", parquetOf("z", 1)}, path: "*", source: Source{Format: "parquet", Spec: label(numberX)}, want: `b.parquet: has no column "x", which a.parquet has: all files must have the same columns (this one has y, z)`},
	{files: []string{"a.parquet", parquetOf("x", 1), "b.parquet", sparseOf(columnar.Schema{}, two)}, path: "*", source: Source{Format: "parquet", Spec: label(numberX)}, want: "b.parquet: has a different kind of rows than a.parquet: all files must have the same columns"},
	{files: []string{"d/a=1/x.csv", "y,x\n1,2\n", "d/b=1/x.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(numberX)}, want: `d/b=1/x.csv: its partition keys (key=value directories) are ["b"], but those of d/a=1/x.csv are ["a"]: move the files to directories with the same keys`},
	{files: []string{"d/a=1/x.csv", "y,x\n1,2\n", "d/x.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(numberX)}, want: `d/x.csv: its partition keys (key=value directories) are [], but those of d/a=1/x.csv are ["a"]: move the files to directories with the same keys`},
	{files: []string{"d/x=1/a.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(numberX)}, want: `d/x=1/a.csv: the partition key "x" is also the name of a column: rename one of them`},
	{files: []string{"d/a=1/a=2/a.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(numberX)}, want: `d/a=1/a=2/a.csv: two directories have the partition key "a": rename one of them`},
	{files: []string{"d/a=b/a.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(job.Feature{Numeric: "a"})}, want: `d/a=b/a.csv:2: a "b" is not a number: correct it, or add it to data.missing if it marks a missing value`},
	{files: []string{"d/a=%FF/a.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(job.Feature{Category: "a"})}, want: `d/a=%FF/a.csv: the name of the directory "a=\xff" is not UTF-8: rename it`},
	{files: []string{"d/e/x.csv", "y,x\n1,2\n"}, path: "d", source: Source{Format: "csv", Spec: label(numberX)}, want: "d: the directory holds no data files (hidden files and subdirectories that are not named key=value are ignored): add data files, or give a file or a glob"},
	{files: []string{"d/x.csv", "y,x\n1,2\n"}, path: "d/*.tsv", source: Source{Format: "tsv", Spec: label(numberX)}, want: "d/*.tsv: no file matches: correct the pattern"},
	{files: []string{"d/x.csv", "y,x\n1,2\n"}, path: "d/x.csv/y", source: Source{Format: "csv", Spec: label(numberX)}, want: "d/x.csv/y: no such file or directory: correct the path"},
	{files: []string{"a", "1 1:1\n", "b", "x\x00"}, path: "*", want: "b:1: is binary data, not libsvm text: give rows such as 1 3:0.5 7:1"},
}

// labelled and worded are damage of a file with another beside it.
func labelled(files []string, format, want string) damageCase {
	return damageCase{files: files, source: Source{Format: format, Labels: "labels"}, want: want}
}

func worded(files []string, want string) damageCase {
	return damageCase{files: files, source: Source{Format: "uci-bow", Vocab: "vocab"}, want: want}
}

// damageAt inverts a byte, counted from the end as -1, -2.
func damageAt(content string, at int) string {
	b := []byte(content)
	b[len(b)+at] ^= 0xFF
	return string(b)
}
