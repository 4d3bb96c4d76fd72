// Package chart builds self-contained HTML pages of charts and tables. They need no script and no network, follow the
// reader's light or dark theme, and fit narrow screens.
//
// Each component ([XY], [Trend], [Bars], [Histogram], [Lanes], [Table], [Matrix], [Sheet], [Tiles]) renders itself as
// [HTML], and [Page] wraps them. All strings are escaped, so names and labels from data stay text. All functions are
// pure.
package chart

import (
	_ "embed"
	"fmt"
	"html"
	"strings"
)

// HTML is markup that this package has made. Converting other text to it bypasses the escaping.
type HTML string

// builder writes markup, and escapes the operands that are plain strings.
type builder struct{ strings.Builder }

func (b *builder) printf(format string, values ...any) {
	for i, v := range values {
		if text, ok := v.(string); ok {
			values[i] = html.EscapeString(strings.ToValidUTF8(text, "\uFFFD"))
		}
	}
	fmt.Fprintf(b, format, values...)
}

func (b *builder) html() HTML { return HTML(b.String()) }

func sprintf(format string, values ...any) HTML {
	var b builder
	b.printf(format, values...)
	return b.html()
}

func join(parts []HTML) HTML {
	var b builder
	for _, p := range parts {
		b.WriteString(string(p))
	}
	return b.html()
}

//go:embed style.css
var style string

// Stylesheet returns the styles for charts within another page: the color variables, and the rules for what is
// inside an element of the class report.
func Stylesheet() string {
	theme, rules, _ := strings.Cut(style, "* {")
	return theme + ".report {\n* {" + rules + "}\n"
}

// Page returns a whole document.
func Page(title string, parts ...HTML) HTML { return document(title, "", join(parts)) }

// document returns a page whose content security policy has some further directives.
func document(title string, policy, body HTML) HTML {
	return sprintf(`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'%s">
<title>%s</title>
<style>
%s</style>
</head>
<body>
<h1>%s</h1>
%s</body>
</html>
`, policy, title, HTML(style), title, body)
}

// Section returns a heading with its parts, or nothing if they are all empty.
func Section(title string, parts ...HTML) HTML {
	return wrap(parts, "<section>\n<h2>%s</h2>\n%s</section>\n", title)
}

// Card returns a frame with a title around some parts, or nothing if they are all empty.
func Card(title string, parts ...HTML) HTML {
	return wrap(parts, "<figure>\n<figcaption>%s</figcaption>\n%s</figure>\n", title)
}

// Grid places cards side by side, as many as fit.
func Grid(cards ...HTML) HTML { return wrap(cards, "<div class=\"grid\">\n%s</div>\n") }

// Gallery is Grid with cards that keep their width if they do not fill a row.
func Gallery(cards ...HTML) HTML { return wrap(cards, "<div class=\"grid gallery\">\n%s</div>\n") }

func wrap(parts []HTML, format string, values ...any) HTML {
	body := join(parts)
	if body == "" {
		return ""
	}
	return sprintf(format, append(values, body)...)
}

// Tone colors a note or a bar by what it means.
type Tone string

// The tones.
const (
	Plain   Tone = "plain"
	Good    Tone = "good"
	Caution Tone = "caution"
	Bad     Tone = "bad"
)

// Text returns a paragraph of secondary text.
func Text(text string) HTML { return sprintf("<p>%s</p>\n", text) }

// Note returns a paragraph that stands out.
func Note(tone Tone, text string) HTML {
	return sprintf("<p class=\"note %s\">%s</p>\n", string(tone), text)
}

// Tile is a figure with its name.
type Tile struct{ Name, Value string }

// Tiles shows figures in large type.
func Tiles(tiles []Tile) HTML { return definitions("tiles", tiles) }

// Facts is a compact list of named figures, for use within a Card.
type Facts []Tile

// Add appends a figure.
func (f *Facts) Add(name, value string) { *f = append(*f, Tile{name, value}) }

// HTML draws the list, or returns nothing if it is empty.
func (f Facts) HTML() HTML { return definitions("facts", f) }

func definitions(class string, tiles []Tile) HTML {
	var parts []HTML
	for _, t := range tiles {
		parts = append(parts, sprintf("<div><dt>%s</dt><dd>%s</dd></div>\n", t.Name, t.Value))
	}
	return wrap(parts, "<dl class=\"%s\">\n%s</dl>\n", class)
}

// seriesColors is how many colors the style sheet has for series.
const seriesColors = 6

// legend names the series of a chart that has several.
func (b *builder) legend(names []string) {
	if len(names) < 2 {
		return
	}
	b.printf(`<div class="legend">`)
	for i, name := range names {
		if name != "" { // a series without a name only holds the place of a color
			b.printf(`<span class="s%d"><i></i>%s</span>`, i%seriesColors, name)
		}
	}
	b.printf("</div>\n")
}
