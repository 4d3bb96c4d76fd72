package job

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestCanonicalForm pins the names and the order of the JSON fields, and which of them are omitted when empty. The
// hashes of jobs and plans depend on all three. A new field with omitempty needs no change here.
func TestCanonicalForm(t *testing.T) {
	for _, name := range []string{"testdata/filled.json", "testdata/zero.json"} {
		want, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var j Job
		if err := json.Unmarshal(want, &j); err != nil {
			t.Fatal(err)
		}
		got, err := json.MarshalIndent(json.RawMessage(j.Canonical()), "", " ")
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), string(got)+"\n"); diff != "" {
			t.Errorf("%s: -stored +encoded\n%s", name, diff)
		}
	}
}
