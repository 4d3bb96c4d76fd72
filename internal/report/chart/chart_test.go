package chart

import (
	"encoding/xml"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
)

// TestMarkupStaysText puts markup into every string of every component.
func TestMarkupStaysText(t *testing.T) {
	const s = `"><script>alert('%s')</script>`
	series := Series{Name: s, Points: []Point{{0, 0, s}, {1, math.NaN(), s}, {2, 3, s}}, Dots: true}
	page := string(Page(s, Text(s), Note(Tone(s), s), Section(s, Tiles([]Tile{{s, s}}), Grid(
		Card(s, XY{X: Axis{Label: s}, Y: Axis{Label: s}, Series: []Series{series, series}}.HTML()),
		Card(s, Bars{Series: []string{s, s}, Rows: []Bar{{s, []float64{1, -1}, []string{s, s}, Tone(s), s}}}.HTML()),
		Gallery(Histogram{s, s, s, []int64{0, 3}, []string{s, s}}.HTML(), Facts{{s, s}}.HTML()),
		Card(s, Table([]string{s, s}, [][]string{{s, s}}), Matrix([]string{s, s}, [][]string{{s, s}}, func(int, int) float64 { return 1 }))))))
	if strings.Contains(page, "<script") || strings.Contains(page, "%!") || strings.Contains(page, "NaN") {
		t.Error(page)
	}
	body := xml.NewDecoder(strings.NewReader(page[strings.Index(page, "<body>"):strings.Index(page, "</html>")]))
	texts := 0
	for {
		token, err := body.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if text, ok := token.(xml.CharData); ok && string(text) == s {
			texts++
		}
	}
	if texts != 35 {
		t.Errorf("the page has the text %d times", texts)
	}
}

func TestEmptyPartsVanish(t *testing.T) {
	if got := Section("a", Grid(Card("b", XY{}.HTML(), Bars{}.HTML(), Table(nil, nil), Tiles(nil)))); got != "" {
		t.Error(got)
	}
}

func TestTicks(t *testing.T) {
	for want, span := range map[string][2]float64{
		"0 0.2 0.4 0.6 0.8 1.0":                {0, 1},
		"-4 -2 0 2 4 6 8":                      {-3, 7},
		"10k 20k 30k 40k 50k":                  {12_000, 48_000},
		"1000.0 1000.2 1000.4 1000.6 1000.8":   {1000.01, 1000.7},
		"4.4 4.6 4.8 5.0 5.2 5.4 5.6":          {5, 5},
		"-0.10 -0.05 0 0.05 0.10":              {0, 0},
		"0 1e-07 2e-07 3e-07 4e-07":            {0, 3.5e-7},
		"0 0.5M 1.0M 1.5M 2.0M":                {0, 1.9e6},
		"-1e+38 0 1e+38 2e+38 3e+38":           {-1e38, 3e38},
		"0 0.0005 0.0010 0.0015 0.0020 0.0025": {0, 0.0021},
	} {
		s := newScale(span[0], span[1], 0, 1)
		var labels []string
		for _, tick := range s.ticks {
			labels = append(labels, s.label(tick))
		}
		if got := strings.Join(labels, " "); got != want {
			t.Errorf("%v: got %s, want %s", span, got, want)
		}
	}
}
