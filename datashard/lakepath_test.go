package datashard

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard/connector/objectstore"
)

// markedBucket has an empty object for each folder.
type markedBucket struct{ bucket }

func (b markedBucket) List(ctx context.Context, url string) ([]objectstore.Object, error) {
	_, key, _ := strings.Cut(url, "://bucket/")
	if info, err := os.Stat(filepath.Join(string(b.bucket), key)); err == nil && info.IsDir() && !strings.HasSuffix(url, "/") {
		return []objectstore.Object{&storedObject{url: url, path: os.DevNull}}, nil
	}
	return b.bucket.List(ctx, url)
}

func TestLakeBehindFolderMarker(t *testing.T) {
	compareLake(t, "s3://bucket/delta-id/data", "", markedBucket{bucket(lakes)}, expected(t, "delta-id")[""])
}

// TestMetadataFileElsewhere: a metadata file outside of a folder "metadata" is no file of JSON rows.
func TestMetadataFileElsewhere(t *testing.T) {
	dir := t.TempDir()
	for name, want := range map[string]string{
		"00001-0e3b8a52-6f0c-4c57-9d55-1f0a6c2b7e91.metadata.json": "parquet",
		"v3.metadata.json":         "parquet",
		"2024-01-31.metadata.json": "jsonl",
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(`{"format-version": 2}`+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		if got, err := FormatOf(t.Context(), path, nil, Options{}); got != want || err != nil {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}
