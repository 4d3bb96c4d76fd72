package chart

import (
	"math"
	"strconv"

	"parley/internal/report/display"
)

// Bin is a range of an axis, and how dense the data is there, in any unit.
type Bin struct {
	From, To, Density float64
	Thin              bool // shades the range, as one with few rows
}

// densityHeight is that of the tallest bin under a line chart.
const densityHeight = 50

// density draws bins along the bottom of the plot area.
func (b *builder) density(bins []Bin, x scale) {
	most := 0.0
	for _, bin := range bins {
		most = max(most, bin.Density)
	}
	if !(most > 0 && most <= math.MaxFloat64) {
		return
	}
	var thin builder
	for _, bin := range bins {
		if bin.Thin {
			thin.printf("M%.1f %dV%dH%.1fV%[2]dz", x.at(bin.From), bottom, top, x.at(bin.To))
		}
	}
	if thin.Len() > 0 {
		b.printf(`<path class="thin" d="%s"><title>few training rows</title></path>`, thin.html())
	}
	b.printf(`<path class="density" d="`)
	for _, bin := range bins {
		b.printf("M%.1f %dv%.1fH%.1fV%dz", x.at(bin.From), bottom, -densityHeight*bin.Density/most, x.at(bin.To), bottom)
	}
	b.printf("\"/>\n")
}

// SignedBar is a row of Signed.
type SignedBar struct {
	Label, Text string
	Value       float64
	Faint       bool // draws it pale
}

// Signed draws bars to the left and the right of 0, or returns nothing without rows.
func Signed(rows []SignedBar) HTML {
	if len(rows) == 0 {
		return ""
	}
	full := math.SmallestNonzeroFloat64
	for _, row := range rows {
		full = max(full, math.Abs(row.Value))
	}
	var b builder
	b.printf("<div class=\"scroll\"><div class=\"signed\">\n")
	for _, row := range rows {
		class := signClass(row.Value)
		if row.Faint {
			class += " faint"
		}
		b.printf(`<span title="%s">%[1]s</span><div><i class="%s" style="--from:%.4f;--share:%.4f"></i></div><small>%s</small>`+"\n",
			row.Label, class, (1+min(row.Value, 0)/full)/2, math.Abs(row.Value)/full/2, row.Text)
	}
	b.printf("</div></div>\n")
	return b.html()
}

// signClass returns the color of a signed value: orange above 0, and blue below.
func signClass(x float64) string {
	if x > 0 {
		return "s1"
	}
	return "s0"
}

// Heat is a heat map of signed values, with cells of equal size.
type Heat struct {
	X, Y          string   // what the columns and the rows are of
	Columns, Rows []string // their labels; the first row is at the bottom
	Value         func(row, column int) float64
}

// HTML draws the map as SVG, or returns nothing without cells.
func (h Heat) HTML() HTML {
	if len(h.Rows) == 0 || len(h.Columns) == 0 {
		return ""
	}
	full := 0.0
	for i := range len(h.Rows) * len(h.Columns) {
		full = max(full, math.Abs(h.Value(i/len(h.Columns), i%len(h.Columns))))
	}
	const labelLength = 12
	const left, bottom = left + 32, bottom - 26 // with room for names
	var b builder
	wide, high := float64(right-left)/float64(len(h.Columns)), float64(bottom-top)/float64(len(h.Rows))
	b.printf(`<svg class="heat" viewBox="0 0 %d %d" role="img" aria-label="%s and %s">`+"\n", width, height, h.Y, h.X)
	for i, row := range h.Rows {
		y := bottom - float64(i+1)*high
		for j, column := range h.Columns {
			x := h.Value(i, j)
			b.printf(`<rect class="%s" x="%.2f" y="%.2f" width="%.2f" height="%.2f" opacity="%.2f"><title>%s, %s: %+.3g</title></rect>`,
				signClass(x), left+float64(j)*wide, y, wide, high, math.Abs(x)/max(full, math.SmallestNonzeroFloat64), row, column, x)
		}
		if i%int(math.Ceil(9/high)) == 0 {
			b.printf(`<text x="%d" y="%.1f" text-anchor="end">%s</text>`+"\n", left-4, y+high/2+3, display.Shorten(row, labelLength))
		}
	}
	for j := 0; j < len(h.Columns); j += int(math.Ceil(14 / wide)) {
		b.printf(`<text transform="translate(%.1f %d) rotate(-45)" text-anchor="end">%s</text>`+"\n", left+(float64(j)+0.5)*wide+3, bottom+9, display.Shorten(h.Columns[j], labelLength))
	}
	b.printf(`<text class="name" x="%d" y="%d" text-anchor="middle">%s</text>`+"\n", (left+right)/2, height-3, h.X)
	b.printf(`<text class="name" transform="translate(11 %d) rotate(-90)" text-anchor="middle">%s</text>`+"\n</svg>\n", (top+bottom)/2, h.Y)
	size := strconv.FormatFloat(full, 'g', 3, 64)
	b.legend([]string{"down to −" + size, "up to +" + size})
	return b.html()
}
