package survey

import (
	"fmt"
	"testing"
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
