package source

import (
	"context"
	"strings"
	"testing"
)

// TestFoldersInBuckets lists what Hadoop and Delta leave in a bucket.
func TestFoldersInBuckets(t *testing.T) {
	_, r := newFakeS3(t, "emr/day=1/part-0.csv", "emr/day=1_$folder$", "emr_$folder$", "emr/_day=2/part-0.csv",
		"delta/_delta_log/00.json", "delta/part-0.parquet", "ice/data/a.parquet", "ice/metadata/v1.metadata.json")
	objects, err := r.List(context.Background(), "s3://bucket/emr/")
	if err != nil || len(objects) != 2 || objects[0].Name != "s3://bucket/emr/_day=2/part-0.csv" || objects[1].Name != "s3://bucket/emr/day=1/part-0.csv" {
		t.Error(objects, err)
	}
	for url, want := range map[string]string{"s3://bucket/delta/": "a table in the Delta format", "s3://bucket/ice/": "a table in the Iceberg format"} {
		if _, err := r.List(context.Background(), url); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", url, err)
		}
	}
}
