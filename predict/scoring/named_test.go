package scoring

import (
	"strings"
	"testing"

	"parley/internal/usermodel"
	"parley/predict"
)

func TestColumnsOfNamedOutputs(t *testing.T) {
	outputs := []usermodel.Output{{Name: "code", Shape: []int64{2}}, {Name: "Error"}}
	s := &scorer{model: &predict.Model{Scorer: &predict.Scorer{Output: predict.Named, Outputs: outputs}}}
	for format, want := range map[string]string{"csv": "code.0 code.1 Error row_error", "parquet": "code Error row_error"} {
		s.Format = format
		if got := strings.Join(append(namesOf(s.namedFields()), s.errorName()), " "); got != want {
			t.Errorf("%s: got %s, want %s", format, got, want)
		}
	}

	s.model.Outputs = append(outputs, usermodel.Output{Name: "code.1"})
	for format, collides := range map[string]bool{"csv": true, "jsonl": false} {
		s.Format = format
		if err := s.checkOutputNames(); (err != nil) != collides {
			t.Errorf("%s: %v", format, err)
		}
	}
}
