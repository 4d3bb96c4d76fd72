package main

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/predict"
	"parley/predict/scoring"
)

// compressions are the extensions of compressed text.
var compressions = []string{".gz", ".zst", ".bz2"}

// foreignExtensions name binary formats that no command with --out-format writes. Those that people also give to text,
// such as .bin, .dat and .out, are not among them.
var foreignExtensions = []string{
	".npz", ".safetensors", ".pt", ".pth", ".pkl", ".pickle", ".joblib", ".h5", ".hdf5", ".mat", ".rds", ".rdata",
	".faiss", ".fvecs", ".lance", ".orc", ".avro", ".tfrecord", ".sqlite", ".sqlite3", ".duckdb",
	".xlsx", ".xls", ".ods", ".zip", ".tar", ".tgz", ".7z", ".xz", ".lz4",
}

// writesArrays reports whether the output may be a NumPy array.
func (f *scoreFlags) writesArrays() bool { return f.Vectors || f.Method != "" }

// formats returns the values of --out-format.
func (f *scoreFlags) formats() []string {
	if f.writesArrays() {
		return append(slices.Clip(scoring.TableFormats), scoring.NumPy)
	}
	return scoring.TableFormats
}

// wantsTable reports whether a flag asks for more than bare lines.
func (f *scoreFlags) wantsTable() bool {
	return f.Format != "" || len(f.rows.Keep) > 0 || f.Explain > 0 || f.SHAP || f.Interval != nil || f.Recommend != nil ||
		f.VectorColumn != ""
}

// namesDirectory reports whether --out is a directory of parts.
func (f *scoreFlags) namesDirectory() bool {
	info, err := os.Stat(f.out)
	remote := strings.Contains(f.out, "://")
	bucket := remote && strings.Count(f.out, "/") == 2
	isNew := f.out != "" && err != nil
	return strings.HasSuffix(f.out, "/") || err == nil && info.IsDir() || bucket ||
		isNew && path.Ext(path.Base(f.out)) == "" && (f.wantsTable() || remote)
}

// chooseFormat completes the options from the name of the output.
func (f *scoreFlags) chooseFormat() error {
	f.Directory = f.namesDirectory()
	name, compression := f.outName()
	named, err := f.namedFormat(name)
	if err != nil {
		return err
	}
	if !f.wantsTable() && !f.Directory && !isBinaryFormat(named) {
		f.Format = scoring.Lines
		return nil
	}
	return f.chooseTable(named, compression)
}

// fitFormat completes chooseFormat once the model is known. Named outputs are always a table, since bare lines would lose
// the names.
func (f *scoreFlags) fitFormat(scorer *predict.Scorer) error {
	if f.Format != scoring.Lines {
		return nil
	}
	name, compression := f.outName()
	if scorer.Output == predict.Named {
		f.Format = ""
		named, _ := f.namedFormat(name) // chooseFormat has checked it
		return f.chooseTable(named, compression)
	}
	f.Compression = compression
	return f.checkCompression()
}

// outName returns the name of the output in lower case and without the extension of a compression, and that extension.
func (f *scoreFlags) outName() (name, compression string) {
	name = strings.ToLower(path.Base(f.out))
	if compression = path.Ext(name); !slices.Contains(compressions, compression) {
		return name, ""
	}
	return strings.TrimSuffix(name, compression), compression
}

// chooseTable sets the format of a table. named is the result of namedFormat.
func (f *scoreFlags) chooseTable(named, compression string) error {
	fallback := "csv"
	if f.JSON {
		fallback = "jsonl"
	} else if f.Directory {
		fallback = "parquet"
	}
	f.Format = cmp.Or(f.Format, named, fallback)
	f.Compression = compression
	return f.checkFormat(named)
}

func isBinaryFormat(format string) bool {
	return format == "parquet" || format == "arrow" || format == scoring.NumPy
}

// namedFormat returns the format that the extension of the output stands for, or "". name is in lower case, and without
// the extension of a compression.
func (f *scoreFlags) namedFormat(name string) (string, error) {
	if format := job.FormatOf(name); slices.Contains(scoring.TableFormats, format) {
		return format, nil
	}
	switch extension := path.Ext(name); {
	case f.Directory:
	case extension == ".npy" && f.writesArrays():
		return scoring.NumPy, nil
	case f.Format != "": // the user knows what the file gets
	case extension == ".npy" || slices.Contains(foreignExtensions, extension):
		return "", fmt.Errorf("--out %s: this command cannot write %s files: end the name in one of .%s",
			f.out, extension, strings.Join(f.formats(), ", ."))
	}
	return "", nil
}

func (f *scoreFlags) checkCompression() error {
	if f.Compression == ".bz2" || f.Compression != "" && isBinaryFormat(f.Format) {
		return fmt.Errorf("--out %s: only text can be compressed, as .gz or .zst: remove %s from the name", f.out, f.Compression)
	}
	return nil
}

// checkFormat rejects a format that does not fit the other flags. named is the result of namedFormat.
func (f *scoreFlags) checkFormat(named string) error {
	switch matrix := f.Format == scoring.NumPy; {
	case !slices.Contains(f.formats(), f.Format):
		return fmt.Errorf("--out-format %s: the formats are %s", f.Format, strings.Join(f.formats(), ", "))
	case named != "" && named != f.Format:
		return fmt.Errorf("--out-format %s contradicts the extension of --out %s: omit the flag", f.Format, f.out)
	case f.JSON && f.Format != "jsonl":
		return fmt.Errorf("--json contradicts the output format %s: omit the flag, or write a .jsonl file", f.Format)
	case matrix && f.Directory:
		return fmt.Errorf("--out %s is a directory, but npy is a single file: give a name that ends in .npy", f.out)
	case matrix && len(f.rows.Keep) > 0:
		instead := "a .parquet file"
		if f.Vectors {
			instead += " with --vector-column"
		}
		return fmt.Errorf("--keep: an .npy file holds only the vectors, in the order of the input: "+
			"omit the flag, or write %s", instead)
	}
	return f.checkCompression()
}
