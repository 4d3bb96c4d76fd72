package job

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/storage/partition"
)

func TestUnseenDataIsNotAWrongFormat(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"lake/d=1/a.svm", "lake/d=2/a.csv", "empty/_SUCCESS"} {
		name = filepath.Join(dir, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte("x"), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	missing := func(url string, _ *partition.Selector) (string, error) {
		return "", errors.New(url + ": no such object")
	}
	for data, want := range map[string]string{
		"train: lake/d=3, label: y":                          "d=3: no such file or directory",
		"train: lake/d=3, label: y, holdout: 7":              "data.holdout: must be",
		"train: 'lake/x*', label: y":                         "no file matches",
		"train: empty, label: y":                             "holds no data files",
		"train: s3://b/lake/, label: y":                      "no such object",
		"train: {path: lake, where: d > 2}, label: y":        "the partitions are d=1, 2",
		"train: {path: lake, where: d = 2}, label: y":        "<nil>", // the other partition does not decide the format
		"train: {path: lake, last_partitions: 1}, label: y":  "<nil>",
		"train: on/the/cluster":                              "<nil>",
		"train: {path: 'exec:cat a', last_partitions: 1}":    "not for databases and commands",
		"train: {path: kafka://h:1/t, last_partitions: 1}":   "cannot be used with a stream",
		"train: {path: a.csv, pin: AAAAAAAA.}, label: y":     "<nil>", // as in the job.json of an output
		"train: {path: lake, last_partitions: -1}, label: y": "must be at least 1",
	} {
		_, err := LoadText(filepath.Join(dir, "job.yaml"), jobWithData(data), nil, missing)
		got := fmt.Sprint(err)
		if !strings.Contains(got, want) || strings.Contains(want, "no ") && strings.Contains(got, "libsvm") {
			t.Errorf("%s: got %s, want %s", data, got, want)
		}
	}
	_, err := Parse(filepath.Join(dir, "job.yaml"), jobWithData("train: {path: lake, where: d > 2}, label: y"), nil)
	if got := fmt.Sprint(err); !strings.Contains(got, "lake: no data is found") || strings.Contains(got, "d=1") {
		t.Errorf("a job that was sent to a coordinator must not learn of its files: %s", got)
	}
}

func jobWithData(data string) []byte {
	return []byte("data: {" + data + "}\nmodel: logistic\noutput: m")
}
