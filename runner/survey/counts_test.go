package survey

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
)

func TestDraftOfCountedRows(t *testing.T) {
	for cells, want := range map[int]bool{20: true, 4: false} { // with few cells the rows repeat
		text := "plan,bought,n\n"
		for i := range 40 {
			text += fmt.Sprintf("p%d,%d,%d\n", i/2%cells, i%2, 5+i*i%23)
		}
		j, draft := jobOf(t, take(t, "csv", text))
		if j.Data.Weight.AreCounts() != want || want && j.Data.Label.Column != "bought" {
			t.Errorf("%d cells:\n%s", cells, draft)
		}
	}
}

// Only a Poisson loss that the draft has guessed follows the trials of a named model.
func TestNamedAdditiveModelTakesTheValidatedLoss(t *testing.T) {
	text := "a,visits\n"
	for i := range 200 {
		text += fmt.Sprintf("%d,%d\n", i%7, 1<<(i%7)+i%3)
	}
	path := filepath.Join(t.TempDir(), "t.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Profiler{Label: "visits"}.Profile(t.Context(), datashard.Source{Path: job.Location(path)}, datashard.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[string]string{"": "kind: linear", "poisson": "kind: poisson"} {
		given := new(job.Job)
		given.Model.Kind, given.Model.GAM = kind, true
		draft, err := s.DraftFor(given, "", AnyModel)
		if err != nil {
			t.Fatal(err)
		}
		got := string(draft.WithColumns(job.Variant{Loss: "mse"}).Text)
		if draft.HasOpenLoss() != (kind == "") || !strings.Contains(got, want) {
			t.Errorf("model.kind %q:\n%s", kind, got)
		}
	}
}
