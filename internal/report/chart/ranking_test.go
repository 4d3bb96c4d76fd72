package chart

import (
	"slices"
	"strings"
	"testing"
)

func TestSheetEscapes(t *testing.T) {
	const evil = `"><script>x</script>`
	c := Cell{Text: evil, Link: "/" + evil, Choice: evil, Best: true}
	page := string(SortablePage(evil, Sheet{Label: evil, Header: []Cell{c}, Rows: [][]Cell{{c, c}}, Sortable: true}.HTML(), Leaders([]Leader{{Tile{evil, evil}, c}}), Anchor(evil)))
	if n := strings.Count(page, "<script>"); n != 1 || strings.Contains(page, `""`) || !strings.Contains(page, "; script-src 'sha256-") {
		t.Errorf("%d scripts in %s", n, page)
	}
}

func TestWholeAxis(t *testing.T) {
	for extent, want := range map[[2]float64][]float64{{1, 1}: {1, 2}, {1, 3}: {1, 2, 3}, {1, 12}: {0, 2, 4, 6, 8, 10, 12}} {
		if got := (Axis{Whole: true}).scale(extent, 0, 1).ticks; !slices.Equal(got, want) {
			t.Errorf("%v: ticks %v, want %v", extent, got, want)
		}
	}
}
