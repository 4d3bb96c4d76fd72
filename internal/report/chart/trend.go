package chart

import (
	"cmp"
	"math"
	"slices"
	"unicode/utf8"
)

// Trend charts readings over time. Unlike [XY], it has labels of any kind on its horizontal axis, intervals, bounds and
// events. All its numbers must be finite.
type Trend struct {
	X, Y   string // the names of the axes
	Ticks  []Tick // the horizontal axis covers them, and shows as many of their labels as fit
	Series []Readings
	Bounds []Tick // dashed horizontal lines
	Events []Event
	Zero   bool // the vertical axis includes 0, and marks it
}

// Tick is a labeled position on an axis.
type Tick struct {
	At    float64
	Label string
}

// Event is a vertical line. The legend has each Name once.
type Event struct {
	At        float64
	Name, Tip string
	Tone      Tone // replaces its color
}

// class returns the class that colors the event.
func (e Event) class() string { return string(cmp.Or(e.Tone, "s3")) }

// Readings is a series of a Trend.
type Readings struct {
	Name   string
	Points []Reading
	Line   bool // connects the points, from left to right
	Shape  Shape
	Tone   Tone // replaces the color of the first series
}

// Reading is a value at some time.
type Reading struct {
	X, Y      float64
	Low, High float64 // an interval, which is drawn unless they are equal
	Tip       string  // shown when the pointer is over its mark
}

// Shape is the mark of a Reading, so that series differ by more than their colors.
type Shape int

// The shapes.
const (
	Dot Shape = iota
	Ring
	Diamond
	Cross
)

// shapes has the class of each Shape, its outline as a path from its center, and its character in the legend.
var shapes = [...]struct{ class, path, symbol string }{
	Dot:     {"solid", "m-2.5 0a2.5 2.5 0 1 0 5 0a2.5 2.5 0 1 0-5 0", "●"},
	Ring:    {"open", "m-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0", "○"},
	Diamond: {"solid", "m0-5l5 5l-5 5l-5-5z", "◆"},
	Cross:   {"cross", "m-4-4l8 8m0-8l-8 8", "✕"},
}

// The size of a Trend, and the edges of its plot area. The first and the last mark are inset from the edges.
const (
	trendWidth, trendHeight = 460, 250
	trendRight, trendBottom = 452, 208
	trendInset              = 10
	characterWidth          = 7 // of a digit in a label
)

// HTML draws the chart as SVG, or returns nothing if no series has points.
func (c Trend) HTML() HTML {
	c.Series = slices.DeleteFunc(slices.Clone(c.Series), func(s Readings) bool { return len(s.Points) == 0 })
	if len(c.Series) == 0 || len(c.Ticks) == 0 {
		return ""
	}
	c.Ticks = slices.SortedStableFunc(slices.Values(c.Ticks), func(a, b Tick) int { return cmp.Compare(a.At, b.At) })
	y := c.verticalScale()
	margin := 0
	for _, t := range y.ticks {
		margin = max(margin, 8+characterWidth*len(y.label(t)))
	}
	x := c.horizontalScale(float64(margin))

	var b builder
	b.printf(`<svg class="trend" viewBox="0 0 %d %d" role="img" aria-label="%s by %s">`+"\n",
		trendWidth, trendHeight, c.Y, c.X)
	for _, t := range y.ticks {
		class := "rule"
		if c.Zero && t == 0 {
			class = "zero"
		}
		b.printf(`<path class="%s" d="M%d %.1fH%d"/>`, class, margin, y.at(t), trendRight)
		b.printf(`<text x="%d" y="%.1f" text-anchor="end">%s</text>`+"\n", margin-6, y.at(t)+4, y.label(t))
	}
	b.tickLabels(c.Ticks, x)
	b.printf(`<text x="%d" y="%d" text-anchor="middle">%s</text>`+"\n", (margin+trendRight)/2, trendHeight-4, c.X)
	for _, e := range c.Events {
		b.printf(`<path class="event %s" d="M%.1f %dV%dm0 0l4-7h-8z"><title>%s</title></path>`+"\n",
			e.class(), x.at(e.At), trendBottom, top, e.Tip)
	}
	for _, bound := range c.Bounds {
		b.printf(`<path class="bound" d="M%d %.1fH%d"><title>%s</title></path>`+"\n",
			margin, y.at(bound.At), trendRight, bound.Label)
	}
	for _, s := range slices.Backward(c.Series) { // the first one is on top
		b.readings(s, x, y)
	}
	b.printf("</svg>\n")
	c.legend(&b)
	return b.html()
}

func (c Trend) verticalScale() scale {
	var values []float64
	if c.Zero {
		values = append(values, 0)
	}
	for _, bound := range c.Bounds {
		values = append(values, bound.At)
	}
	for _, s := range c.Series {
		for _, p := range s.Points {
			values = append(values, p.Y)
			if p.Low != p.High {
				values = append(values, p.Low, p.High)
			}
		}
	}
	return newScale(slices.Min(values), slices.Max(values), trendBottom, top)
}

// horizontalScale spans the ticks, which are sorted. A single position is in the middle.
func (c Trend) horizontalScale(margin float64) scale {
	first, last := c.Ticks[0].At, c.Ticks[len(c.Ticks)-1].At
	if first == last {
		first, last = first-1, last+1
	}
	return scale{ticks: []float64{first, last}, from: margin + trendInset, to: trendRight - trendInset}
}

// tickLabels writes the labels that do not overlap. It begins on the right, since the latest one matters most.
func (b *builder) tickLabels(ticks []Tick, x scale) {
	const gap = 14
	taken := math.Inf(1) // the left end of the last label
	for _, t := range slices.Backward(ticks) {
		half := float64(characterWidth*utf8.RuneCountInString(t.Label)) / 2
		center := max(half, min(x.at(t.At), trendWidth-half))
		if center+half+gap > taken {
			continue
		}
		taken = center - half
		b.printf(`<path class="rule" d="M%.1f %dV%d"/>`, x.at(t.At), top, trendBottom+4)
		b.printf(`<text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n", center, trendBottom+18, t.Label)
	}
}

// class returns the class that colors the series.
func (s Readings) class() string { return string(cmp.Or(s.Tone, "s0")) }

func (b *builder) readings(s Readings, x, y scale) {
	points := slices.SortedStableFunc(slices.Values(s.Points), func(a, b Reading) int { return cmp.Compare(a.X, b.X) })
	b.printf(`<g class="%s">`, s.class())
	if s.Line {
		b.printf(`<polyline points="`)
		for _, p := range points {
			b.printf("%.1f,%.1f ", x.at(p.X), y.at(p.Y))
		}
		b.printf(`"/>`)
	}
	shape := shapes[s.Shape]
	for _, p := range points {
		if p.Low != p.High {
			b.printf(`<path class="interval" d="M%.1f %.1fV%.1f"/>`, x.at(p.X), y.at(p.Low), y.at(p.High))
		}
		b.printf(`<path class="%s" d="M%.1f %.1f%s"><title>%s</title></path>`,
			shape.class, x.at(p.X), y.at(p.Y), shape.path, p.Tip)
	}
	b.printf("</g>\n")
}

func (c Trend) legend(b *builder) {
	b.printf(`<div class="legend">`)
	for _, s := range c.Series {
		b.printf(`<span class="%s"><b>%s</b>%s</span>`, s.class(), shapes[s.Shape].symbol, s.Name)
	}
	var events []string
	for _, e := range c.Events {
		if !slices.Contains(events, e.Name) {
			events = append(events, e.Name)
			b.printf(`<span class="%s"><b>▼</b>%s</span>`, e.class(), e.Name)
		}
	}
	for _, bound := range c.Bounds {
		b.printf(`<span class="bad"><b>- -</b>%s</span>`, bound.Label)
	}
	b.printf("</div>\n")
}
