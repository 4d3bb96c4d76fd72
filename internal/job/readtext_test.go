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
