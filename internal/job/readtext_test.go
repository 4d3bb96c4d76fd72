package job

import (
	"strings"
	"testing"
)

func TestReadTextNamesTheTextField(t *testing.T) {
	_, err := Given([]string{"data.read.name=text"})
	if err == nil {
		_, _, err = LoadDraft([]byte("{data: a.csv, model: linear, output: out}"), []string{"data.read.name=text"}, nil)
	}
	if err == nil || !strings.Contains(err.Error(), "data.text.field") {
		t.Errorf("the error is %v", err)
	}
}

func TestGuessesAtMinCountNameTheKey(t *testing.T) {
	const job = "{data: a.csv, model: linear, output: out}"
	for _, key := range []string{"min_count", "model.min_count", "data.features.min_count"} {
		_, _, err := LoadDraft([]byte(job), []string{key + "=3"}, nil)
		if err == nil || !strings.Contains(err.Error(), " data.min_count") {
			t.Errorf("%s: the error is %v", key, err)
		}
	}
	if j, _, err := LoadDraft([]byte(job), []string{"data.min_count=3"}, nil); err != nil || j.Data.MinCount != 3 {
		t.Error(err)
	}
}
