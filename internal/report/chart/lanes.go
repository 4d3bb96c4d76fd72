package chart

// Lanes is a timeline: named spans at the top, and below them a lane for each actor that shows how its time was divided.
type Lanes struct {
	End   float64 // of the axis, which begins at 0
	Unit  string  // of the axis
	Title string  // of the spans
	Spans []Span
	Kinds []string // of activities, up to 3; the third is drawn as idle
	Lanes []Lane
}

// Span is a named interval.
type Span struct {
	From, To float64
	Name     string
}

// Lane is a row of Lanes.
type Lane struct {
	Name   string
	Slices []Slice
}

// Slice is an interval of a Lane, with an amount of each kind of activity.
type Slice struct {
	From, To float64
	Amounts  []float64
}

// More than fewLanes lanes are drawn thin, so that they can be compared without scrolling.
const fewLanes = 16

// HTML draws the timeline, or returns nothing without spans.
func (c Lanes) HTML() HTML {
	if len(c.Spans) == 0 || !(c.End > 0) {
		return ""
	}
	var b builder
	class := "lanes"
	if len(c.Lanes) > fewLanes {
		class = "lanes many"
	}
	b.printf(`<div class="%s"><span>%s</span><div class="spans">`, class, c.Title)
	for _, s := range c.Spans {
		b.printf(`<span style="--from:%.4f;--share:%.4f" title="%s: %.3g %s"><b>%[3]s</b></span>`, s.From/c.End, (s.To-s.From)/c.End, s.Name, s.To-s.From, c.Unit)
	}
	b.printf("</div>\n")
	for _, lane := range c.Lanes {
		b.printf(`<span title="%s">%[1]s</span><svg viewBox="0 0 1000 100" preserveAspectRatio="none" role="img" aria-label="Activity of %[1]s">`, lane.Name)
		for kind, path := range c.paths(lane) {
			b.printf(`<path class="k%d" d="%s"><title>%s</title></path>`, kind, path.String(), c.Kinds[kind])
		}
		b.printf("</svg>\n")
	}
	b.printf(`<span></span><div class="ticks">`)
	axis := newScale(0, c.End, 0, 1)
	for _, t := range axis.ticks {
		if t < 0.85*c.End { // there is room for its label
			b.printf(`<span style="--from:%.4f">%s %s</span>`, t/c.End, axis.label(t), c.Unit)
		}
	}
	b.printf("</div></div>\n")
	if len(c.Lanes) > 0 {
		b.printf(`<div class="legend">`)
		for kind, name := range c.Kinds {
			b.printf(`<span class="k%d"><i></i>%s</span>`, kind, name)
		}
		b.printf("</div>\n")
	}
	return b.html()
}

// paths returns the outline of each kind. The amounts of a slice are stacked to the full height.
func (c Lanes) paths(lane Lane) []builder {
	paths := make([]builder, len(c.Kinds))
	for _, s := range lane.Slices {
		total, below := 0.0, 0.0
		for _, x := range s.Amounts {
			total += x
		}
		for kind, x := range s.Amounts {
			if x > total/200 {
				paths[kind].printf("M%.0f %.0fV%.0fH%.0fV%.0[2]fz", 1000*s.From/c.End, 100-100*below/total, 100-100*(below+x)/total, 1000*s.To/c.End)
			}
			below += x
		}
	}
	return paths
}
