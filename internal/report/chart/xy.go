package chart

import (
	"cmp"
	"math"
	"slices"
	"strconv"
)

// Point is a point of a series. Those that are not finite are left out.
type Point struct {
	X, Y float64
	Tip  string // shown when the pointer is over its dot
}

func (p Point) finite() bool { return p.X-p.X == 0 && p.Y-p.Y == 0 }

// Series is a line through points, in their order.
type Series struct {
	Name    string
	Points  []Point
	Dots    bool // marks each point
	Scatter bool // draws small dots, and no line
}

// Axis configures an axis of a chart. Its range covers all points, and also Min to Max unless these are equal.
type Axis struct {
	Label    string
	Min, Max float64
	Whole    bool // its values are counts, so it has no ticks between whole numbers
	Log      bool // of the Y axis: it is logarithmic, and leaves out values that are not positive
}

// XY is a line chart.
type XY struct {
	X, Y   Axis
	Series []Series
	// Reference is a dashed line to compare with, such as the diagonal. It extends the axes like a series.
	Reference []Point
	// Density is drawn under the lines, within their range of X.
	Density []Bin
}

// The size of the drawing, and the edges of its plot area. The browser scales it.
const (
	width, height            = 360, 300
	left, right, top, bottom = 58, 344, 10, 256
)

// HTML draws the chart as SVG, or returns nothing if no series has points.
func (c XY) HTML() HTML {
	if c.Y.Log {
		c = c.logarithmic()
	}
	x, y, ok := c.scales()
	if !ok {
		return ""
	}
	var b builder
	b.printf(`<svg viewBox="0 0 %d %d" role="img" aria-label="%s against %s">`+"\n", width, height, c.Y.Label, c.X.Label)
	for _, t := range x.ticks {
		b.printf(`<path class="rule" d="M%.1f %dV%d"/><text x="%.1f" y="%d" text-anchor="middle">%s</text>`+"\n", x.at(t), top, bottom, x.at(t), bottom+16, x.label(t))
	}
	for _, t := range y.ticks {
		b.printf(`<path class="rule" d="M%.0f %.1fH%d"/><text x="%.0f" y="%.1f" text-anchor="end">%s</text>`+"\n", x.from, y.at(t), right, x.from-6, y.at(t)+4, y.label(t))
	}
	b.printf(`<text x="%d" y="%d" text-anchor="middle">%s</text>`+"\n", (left+right)/2, height-6, c.X.Label)
	b.printf(`<text transform="translate(11 %d) rotate(-90)" text-anchor="middle">%s</text>`+"\n", (top+bottom)/2, c.Y.Label)
	b.density(c.Density, x)
	b.line("reference", Series{Points: c.Reference}, x, y)
	var names []string
	for i, s := range c.Series {
		b.line("s"+strconv.Itoa(i%seriesColors), s, x, y)
		names = append(names, s.Name)
	}
	b.printf("</svg>\n")
	b.legend(names)
	return b.html()
}

func (b *builder) line(class string, s Series, x, y scale) {
	if s.Scatter {
		b.printf(`<path class="dots %s" d="`, class)
		for _, p := range s.Points {
			if p.finite() {
				b.printf("M%.0f %.0fh.1", x.at(p.X), y.at(p.Y))
			}
		}
		b.printf("\"/>\n")
		return
	}
	b.printf(`<g class="%s"><polyline points="`, class)
	for _, p := range s.Points {
		if p.finite() {
			b.printf("%.1f,%.1f ", x.at(p.X), y.at(p.Y))
		}
	}
	b.printf(`"/>`)
	for _, p := range s.Points {
		if s.Dots && p.finite() {
			b.printf(`<circle cx="%.1f" cy="%.1f" r="3.5"><title>%s</title></circle>`, x.at(p.X), y.at(p.Y), p.Tip)
		}
	}
	b.printf("</g>\n")
}

func (c XY) scales() (x, y scale, ok bool) {
	xs, ys := c.X.extent(), c.Y.extent()
	cover := func(points []Point) (some bool) {
		for _, p := range points {
			if p.finite() {
				xs, ys, some = [2]float64{min(xs[0], p.X), max(xs[1], p.X)}, [2]float64{min(ys[0], p.Y), max(ys[1], p.Y)}, true
			}
		}
		return some
	}
	for _, s := range c.Series {
		ok = cover(s.Points) || ok
	}
	if !ok {
		return x, y, false
	}
	cover(c.Reference)
	y = c.Y.scale(ys, bottom, top)
	margin := left
	for _, t := range y.ticks {
		margin = max(margin, 22+7*len(y.label(t))) // the name of the axis, and the label
	}
	return c.X.scale(xs, float64(margin), right), y, true
}

// logarithmic returns the chart of the logarithms of Y.
func (c XY) logarithmic() XY {
	log := func(points []Point) []Point {
		points = slices.Clone(points)
		for i := range points {
			points[i].Y = math.Log10(points[i].Y)
		}
		return points
	}
	c.Series, c.Reference, c.Y.Min, c.Y.Max = slices.Clone(c.Series), log(c.Reference), 0, 0
	for i := range c.Series {
		c.Series[i].Points = log(c.Series[i].Points)
	}
	return c
}

func (a Axis) scale(extent [2]float64, from, to float64) scale {
	s := newScale(extent[0], extent[1], from, to)
	if (a.Whole || a.Log) && s.step < 1 {
		s.step, s.ticks = 1, nil
		for t := math.Floor(extent[0]); t < extent[1]+1 || len(s.ticks) < 2; t++ {
			s.ticks = append(s.ticks, t+0)
		}
	}
	s.log = a.Log
	return s
}

func (a Axis) extent() [2]float64 {
	if a.Min == a.Max {
		return [2]float64{math.Inf(1), math.Inf(-1)}
	}
	return [2]float64{a.Min, a.Max}
}

// scale maps the values from its first tick to its last one to positions.
type scale struct {
	ticks          []float64
	step, from, to float64
	log            bool // ticks are powers of ten
}

// newScale covers low to high with about five steps of 1, 2 or 5 times a power of ten.
func newScale(low, high, from, to float64) scale {
	if size := max(-low, high); high-low <= 1e-12*size {
		size = cmp.Or(size, 1)
		low, high = low-size/10, high+size/10
	}
	const slack = 1e-9
	s, least := scale{from: from, to: to}, (high/6-low/6)*(1-slack)
	power := math.Pow10(int(math.Floor(math.Log10(least))))
	for _, factor := range []float64{10, 5, 2, 1} {
		if factor*power >= least {
			s.step = factor * power
		}
	}
	for i, last := math.Floor(low/s.step+slack), math.Ceil(high/s.step-slack); i <= last; i++ {
		s.ticks = append(s.ticks, i*s.step+0)
	}
	return s
}

func (s scale) at(value float64) float64 {
	first, last := s.ticks[0], s.ticks[len(s.ticks)-1]
	return s.from + float64((value-first)/(last-first)*(s.to-s.from)) // not fused, so that pixels round alike on arm64
}

// label writes a tick with the digits that tell it from its neighbours.
func (s scale) label(tick float64) string {
	power := int(math.Floor(math.Log10(s.step) + 1e-9))
	switch {
	case s.log && math.Abs(tick) > 3:
		return "1e" + strconv.Itoa(int(tick))
	case s.log:
		return strconv.FormatFloat(math.Pow10(int(tick)), 'f', -1, 64)
	case tick == 0:
		return "0"
	case power < -5 || power > 13:
		return strconv.FormatFloat(tick, 'g', max(1, int(math.Floor(math.Log10(math.Abs(tick))))-power+1), 64)
	}
	units := min(max(power+1, 0)/3, 4)
	if power < 3 {
		units = 0
	}
	return strconv.FormatFloat(tick/math.Pow10(3*units), 'f', max(0, 3*units-power), 64) + [...]string{"", "k", "M", "G", "T"}[units]
}
