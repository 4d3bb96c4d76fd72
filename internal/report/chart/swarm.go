package chart

import "math"

// SwarmRow is a row of Swarm. The X of a point is its position. Its Y, from 0 to 1, colors it from blue to orange, and
// NaN makes it grey.
type SwarmRow struct {
	Label  string
	Points []Point
}

// Swarm draws a beeswarm plot: rows of dots over a common axis that includes 0. It returns nothing without rows.
func Swarm(rows []SwarmRow, legend ...string) HTML {
	if len(rows) == 0 {
		return ""
	}
	var low, high float64
	for _, row := range rows {
		for _, p := range row.Points {
			low, high = min(low, p.X), max(high, p.X)
		}
	}
	x := newScale(low, high, 0, swarmWidth)
	var b builder
	b.printf("<div class=\"swarm\">\n")
	for _, row := range rows {
		b.printf(`<span title="%s">%[1]s</span><svg viewBox="0 -12 %d 24" preserveAspectRatio="none" role="img" aria-label="%[1]s">`, row.Label, swarmWidth)
		b.printf(`<path class="zero" d="M%.0f -12v24"/>`, x.at(0))
		b.swarm(row.Points, x)
		b.printf("</svg>\n")
	}
	b.printf("<span></span><div>")
	for _, t := range x.ticks {
		if len(x.ticks) <= 5 || int(math.Round(t/x.step))%2 == 0 { // more labels would overlap in a narrow card
			b.printf(`<small style="left:%.1f%%">%s</small>`, 100*x.at(t)/swarmWidth, x.label(t))
		}
	}
	b.printf("</div></div>\n")
	b.legend(legend)
	return b.html()
}

// swarmWidth is the width of a row in the units of its drawing. The browser stretches it.
const swarmWidth = 1000

// swarm draws the dots of a row. Those that would overlap are stacked alternately above and below the middle.
func (b *builder) swarm(points []Point, x scale) {
	const binWidth, shades, reach = 8, 5, 9
	stacked, heights, tallest := map[int]int{}, make([]int, len(points)), reach/2
	for i, p := range points {
		bin := int(x.at(p.X)) / binWidth
		stacked[bin]++
		heights[i], tallest = stacked[bin]/2*(stacked[bin]%2*2-1), max(tallest, stacked[bin]/2)
	}
	var paths [shades + 1]builder // the first is grey
	for i, p := range points {
		shade := 0
		if p.finite() {
			shade = 1 + int(math.Round(p.Y*(shades-1)))
		}
		paths[shade].printf("M%.0f %dh.1", x.at(p.X), heights[i]*reach/tallest)
	}
	b.printf(`<path class="dots s5" d="%s"/>`, paths[0].html())
	for shade := range shades {
		b.printf(`<path class="dots shaded" style="--share:%d%%" d="%s"/>`, 100*shade/(shades-1), paths[1+shade].html())
	}
}
