package job

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/storage/partition"
)

// TestFormatOfFiles tells formats by the files there are. A format that the job names stands.
func TestFormatOfFiles(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"spark/_SUCCESS": "", "spark/part-0.csv": "y,x\n", "bare/part-0": "PAR1\x15\x00", "lines/part-0": `{"y": 1}`,
		"rows.csv/part-0": "y,x\n", "rows.csv/part-1": "1,2\n", "sparse/part-0": "1 1:2\n", "rows.data": "ARROW1\x00\x00",
	} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for path, want := range map[string]string{
		"spark": "csv", "spark/*": "csv", "bare": "parquet", "bare/part-0": "parquet", "lines": "jsonl", "rows.csv": "csv", "sparse": "",
		"rows.data": "arrow", "gone": "", "gone.json": "jsonl",
	} {
		if got := FormatAt(filepath.Join(dir, path), nil); got != want {
			t.Errorf("%s: %s, not %s", path, got, want)
		}
	}
	file := filepath.Join(dir, "job.yaml")
	text := "data: {train: {path: spark}, test: {path: bare}, label: {column: y}}\nmodel: {kind: logistic}\noutput: out\n"
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	for want, overrides := range map[string][]string{"csv": nil, "tsv": {"data.train.format=tsv"}} {
		j, err := Load(file, overrides)
		if err != nil {
			t.Fatal(err)
		}
		if j.Data.Train.Format != want || j.Data.Test.Format != "parquet" {
			t.Errorf("%s and %s, not %s and parquet", j.Data.Train.Format, j.Data.Test.Format, want)
		}
	}
}

// TestFormatBehindURL asks for the format of what a URL stands for, if its name does not tell.
func TestFormatBehindURL(t *testing.T) {
	file := filepath.Join(t.TempDir(), "job.yaml")
	text := "data: {train: {path: s3://b/rows/}, test: {path: s3://b/x.csv}, label: {column: y}}\nmodel: {kind: logistic}\noutput: out\n"
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	var asked []string
	j, err := Load(file, nil, func(url string, _ *partition.Selector) (string, error) {
		asked = append(asked, url)
		return "parquet", nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if j.Data.Train.Format != "parquet" || j.Data.Test.Format != "csv" || asked[0] != "s3://b/rows/" {
		t.Errorf("%s and %s, asked for %q", j.Data.Train.Format, j.Data.Test.Format, asked)
	}
}
