package process

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
)

// TestOracles compares the JSON that commands print with the results of statsmodels, scikit-learn and SciPy,
// which oracle.py has stored. TestConformance notices that a result changes; this test says that it is right.
func TestOracles(t *testing.T) {
	longTest(t)
	var cases []struct {
		Name      string
		Job       json.RawMessage
		Tolerance float64
		Commands  []struct {
			Line string
			Want any
		}
	}
	succeed(t, json.Unmarshal([]byte(readFile(t, conformanceDir+"oracle.json")), &cases))
	for _, c := range cases {
		t.Run(c.Name, func(t *testing.T) {
			p := newPlace(t)
			succeed(t, os.CopyFS(p.dir, os.DirFS(conformanceDir)))
			p.write("job.yaml", string(c.Job))
			for _, command := range c.Commands {
				var got any
				succeed(t, json.Unmarshal([]byte(p.ok(strings.Fields(command.Line+" --json")...)), &got))
				checkContains(t, command.Line+": ", got, command.Want, c.Tolerance)
			}
		})
	}
}

// checkContains compares two values of JSON within a relative tolerance. Objects of got may have further keys.
func checkContains(t *testing.T, path string, got, want any, tolerance float64) {
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key := range want {
			checkContains(t, path+"."+key, object[key], want[key], tolerance)
		}
	case []any:
		list, _ := got.([]any)
		if len(list) != len(want) {
			t.Fatalf("%s has %d elements, want %d", path, len(list), len(want))
		}
		for i := range want {
			checkContains(t, fmt.Sprintf("%s[%d]", path, i), list[i], want[i], tolerance)
		}
	case float64:
		if x, ok := got.(float64); !ok || math.Abs(x-want) > tolerance*max(math.Abs(want), 0.01) {
			t.Errorf("%s is %v, want %v", path, got, want)
		}
	default:
		if got != want {
			t.Errorf("%s is %v, want %v", path, got, want)
		}
	}
}
