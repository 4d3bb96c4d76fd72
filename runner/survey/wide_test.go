package survey

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/process/panics"
	"parley/internal/rows/table"
)

// Summarizing the numbers of a wide table must give the draft that counting all values gives, also if a column shows
// its oddities only in late rows.
func TestWideTableHasTheDraftOfAFullProfile(t *testing.T) {
	const rows, plain = 4000, 270
	r := rand.New(rand.NewPCG(1, 2))
	var text []byte
	for j := range plain {
		text = fmt.Appendf(text, "x%d,", j)
	}
	text = append(text, "na,stray,huge,infinite,code,number,store_id,y\n"...)
	for i := range rows {
		for j := range plain { // every other column has integers
			text = append(strconv.AppendFloat(text, float64(r.IntN(2000))/4, 'f', j%2*2, 64), ',')
		}
		for _, late := range []string{"NA", "oops", "1e300", "inf", "-999"} {
			if i < rows-100 {
				late = fmt.Sprintf("%.4f", r.Float64())
			}
			text = append(text, late+","...)
		}
		text = fmt.Appendf(text, "%d,%d,%d\n", i, r.IntN(300), r.IntN(2))
	}
	source := datashard.Source{Path: job.Location(filepath.Join(t.TempDir(), "wide.csv"))}
	if err := os.WriteFile(source.Path.Full(), text, 0o644); err != nil {
		t.Fatal(err)
	}
	var drafts [2][]string
	for i, given := range []*job.Job{nil, new(job.Job)} {
		s := panics.Must(Profiler{Label: "y", Given: given}.Profile(t.Context(), source, datashard.Options{}))
		if summarized := s.column("x1").About && s.column("x268").About; summarized != (given != nil) {
			t.Errorf("profile %d summarizes numbers: %t", i, summarized)
		}
		drafts[i] = strings.Split(string(panics.Must(s.Draft())), "\n")
	}
	for i, want := range drafts[0] {
		if got := drafts[1][i]; got != want {
			t.Fatalf("got  %s\nwant %s", got, want)
		}
	}
}

func TestTypedNumbersOfAWideTable(t *testing.T) {
	cells := table.Column{Kind: table.Number}
	for i := range 200 {
		cells.Numbers, cells.Missing = append(cells.Numbers, float64(i*37%200)/8), append(cells.Missing, i == 150)
	}
	cells.Numbers[198], cells.Numbers[199] = -7.5, math.Inf(1)
	sums, skip := newColumnAccumulator("x", newBudget()), make([]bool, 200)
	sums.wide = new(wideTable)
	sums.addCells(&cells, cellHashes(nil, &cells, len(skip)), skip)
	if c := sums.finish(); !c.About || c.Type != Number || c.Missing != 1 || c.infinities() != 1 || c.Numbers.Min != -7.5 {
		t.Errorf("got %+v", c)
	}
	sample := newSampler(2)
	sample.add(&table.Batch{Rows: 200, Columns: []table.Column{cells, cells}}, 0, skip)
	for row, got := range sample.column(1) {
		if want := string(cells.AppendText(nil, row)); got != want {
			t.Errorf("row %d has %q, want %q", row, got, want)
		}
	}
}
