package chart

import (
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
)

// Cell is a text in a Sheet or a Leader.
type Cell struct {
	Text string
	Link string // a path or a fragment; "" for none
	Best bool   // marks it
	// Choice, unless empty, puts a checkbox with this value before the text. It belongs to the form with the id
	// "choices", and has the name "job".
	Choice string
	// Descending, in a header, says that sorting puts the largest value first.
	Descending bool
}

// Sheet is a table with links and marked cells. The first cell of a row names it.
type Sheet struct {
	Label  string // for screen readers
	Header []Cell
	Rows   [][]Cell
	// Sortable makes the header's cells buttons for SortScript. The table then has a bounded height, and scrolls.
	Sortable bool
}

// HTML draws the table, or returns nothing without rows.
func (s Sheet) HTML() HTML {
	if len(s.Rows) == 0 {
		return ""
	}
	class := "sheet"
	if s.Sortable {
		class += " sortable"
	}
	var b builder
	b.printf(`<div class="scroll %s" tabindex="0" role="region" aria-label="%s"><table><thead><tr>`, class, s.Label)
	for _, c := range s.Header {
		switch {
		case !s.Sortable:
			b.printf(`<th scope="col">%s</th>`, c.html())
		case c.Descending:
			b.printf(`<th scope="col"><button type="button" value="descending">%s</button></th>`, c.Text)
		default:
			b.printf(`<th scope="col"><button type="button" value="ascending">%s</button></th>`, c.Text)
		}
	}
	b.printf("</tr></thead><tbody>\n")
	for _, row := range s.Rows {
		b.printf(`<tr><th scope="row">%s</th>`, row[0].html())
		for _, c := range row[1:] {
			b.printf("<td>%s</td>", c.html())
		}
		b.printf("</tr>\n")
	}
	b.printf("</tbody></table></div>\n")
	return b.html()
}

func (c Cell) html() HTML {
	h := sprintf("%s", c.Text)
	if c.Link != "" {
		h = sprintf(`<a href="%s">%s</a>`, c.Link, h)
	}
	if c.Best {
		h = sprintf(`<mark title="best">%s</mark>`, h)
	}
	if c.Choice != "" {
		h = sprintf(`<input type="checkbox" form="choices" name="job" value="%s" aria-label="Select %s">%s`, c.Choice, c.Text, h)
	}
	return h
}

// Leader is a Tile with a best value, and the name of its owner, such as the run that achieved it.
type Leader struct {
	Tile
	Owner Cell
}

// Leaders is Tiles with owners.
func Leaders(leaders []Leader) HTML {
	var parts []HTML
	for _, l := range leaders {
		parts = append(parts, sprintf("<div><dt>%s</dt><dd>%s</dd><dd class=\"owner\">%s</dd></div>\n", l.Name, l.Value, l.Owner.html()))
	}
	return wrap(parts, "<dl class=\"tiles leaders\">\n%s</dl>\n")
}

// Anchor returns the target of the link "#" + id.
func Anchor(id string) HTML { return sprintf("<div id=\"%s\"></div>\n", id) }

// SortScript sorts a Sheet by the column whose header is pressed.
//
//go:embed sort.js
var SortScript string

// SortablePage is Page with SortScript, which is the only script that its policy allows.
func SortablePage(title string, parts ...HTML) HTML {
	sum := sha256.Sum256([]byte(SortScript))
	policy := "; script-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	return document(title, HTML(policy), join(parts)+HTML("<script>"+SortScript+"</script>\n"))
}
