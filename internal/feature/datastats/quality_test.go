package datastats

import (
	"strings"
	"testing"

	"parley/internal/plan"
)

func TestDatasetName(t *testing.T) {
	for paths, want := range map[string]string{
		"/lake/a.csv":                                    "/lake/a.csv",
		"/lake/dt=1/a.csv /lake/dt=1/b.csv":              "/lake/dt=1",
		"s3://b/lake/dt=1/a.csv s3://b/lake/dt=10/a.csv": "s3://b/lake",
		"a.csv b.csv":                                    "a.csv",
		"/a/x.csv /b/x.csv":                              "/a/x.csv",
	} {
		var files []plan.File
		for _, path := range strings.Fields(paths) {
			files = append(files, plan.File{Path: path})
		}
		if got := datasetName(files); got != want {
			t.Errorf("%s: got %s, want %s", paths, got, want)
		}
	}
}
