package survey

import "testing"

func TestStem(t *testing.T) {
	for path, want := range map[string]string{
		"a/train.CSV.gz": "train", "my données.v2.parquet": "my données.v2", "a9a.gz": "a9a", "docs/": "docs", ".": "survey",
		"days/*.csv": "days", "days/part-[0-9].csv": "part", "https://me:secret@host/a.csv?key=b/c": "a",
	} {
		if got := Stem(path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
