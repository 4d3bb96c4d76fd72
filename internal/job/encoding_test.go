package job

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/parse/charset"
)

func parseWithTrain(train string) (*Job, error) {
	const text = "data: {train: %s, test: /b.csv, label: {column: y}}\nmodel: {kind: logistic}\noutput: /out"
	return Parse("job.yaml", fmt.Appendf(nil, text, train), nil)
}

func TestEncodingIsChecked(t *testing.T) {
	for train, want := range map[string]string{
		`{path: /a.csv, encoding: ansi}`:                         `data.train.encoding: "ansi" is not a supported encoding`,
		`{path: /a.parquet, encoding: latin1}`:                   "data.train.encoding: does nothing for format parquet",
		`{path: "kafka://b/t", format: jsonl, encoding: latin1}`: "data.train.encoding: is only for files",
	} {
		if _, err := parseWithTrain(train); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", train, err, want)
		}
	}
}

func TestStoredJobTakesAnEncoding(t *testing.T) {
	for _, c := range []struct{ train, name, want string }{
		{"/a.csv", "Windows-1252", charset.Mixed},
		{"/a.csv", "utf-16le", "utf-16le"},
		{"/a.jsonl", "windows-1252", "windows-1252"},
		{"{path: /a.csv, encoding: windows-1252}", "windows-1252", "windows-1252"},
	} {
		j, err := parseWithTrain(c.train)
		if err != nil {
			t.Fatal(err)
		}
		stored, _ := Decode(j.Canonical())
		edited, _ := Decode(j.Canonical())
		err = j.Complete([]string{"data.train.encoding=" + c.name})
		if err != nil || j.Data.Train.Encoding != c.want || j.Data.Test.Encoding != "" || !j.SameSettings(stored) {
			t.Errorf("%s with %s has %s: %v", c.train, c.name, j.Data.Train.Encoding, err)
		}
		edited.Data.Train.Encoding = c.name
		ResumeEncodings(edited, stored)
		if got := edited.Data.Train.Encoding; got != c.want {
			t.Errorf("the job file of %s with %s has %s", c.train, c.name, got)
		}
		if j.Complete([]string{"data.test.encoding=ansi"}) == nil {
			t.Error("an unknown encoding is accepted")
		}
	}
}
