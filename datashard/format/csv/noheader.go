package csv

import (
	"bytes"
	"math"
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
)

// columnStats summarizes one column of the sampled rows.
type columnStats struct {
	numbers, texts int
	least, most    float64
	has            bool // whether the column contains the text that headSample.column looked for
}

// column summarizes column i of the sample, and notes whether any of its cells equals text.
func (r headSample) column(i int, text string) columnStats {
	c := columnStats{least: math.Inf(1), most: math.Inf(-1)}
	for _, row := range r {
		if i >= len(row) || cell.SpellsMissing(row[i].text) {
			continue
		}
		c.has = c.has || string(row[i].text) == text
		x, ok := decimal.Float64(row[i].text)
		if !ok {
			c.texts++
			continue
		}
		c.numbers++
		c.least, c.most = min(c.least, x), max(c.most, x)
	}
	return c
}

func (c *columnStats) numeric() bool { return c.numbers > 0 && c.texts == 0 }

// headless reports whether the first line, names, looks like a data row, so that the file has no header. Text above a
// numeric column suggests a header. So do years, and evenly spaced integers, which pandas uses for unnamed columns.
//
// Files that were joined repeat their header, so copies of the first line are not among the rows that it is compared
// with. In a table without numbers they do suggest data, if they are frequent or share a value with other rows.
func (r headSample) headless(names []string) bool {
	all := len(r)
	r = slices.DeleteFunc(slices.Clone(r), func(row sampledRow) bool { return row.repeats(names) })
	copies := all - len(r)
	var numbers []float64
	inside, texts, repeated, years := 0, 0, 0, true
	for i, name := range names {
		if cell.SpellsMissing([]byte(name)) {
			continue
		}
		c := r.column(i, name)
		x, number := decimal.Float64([]byte(name))
		switch {
		case c.numeric() && !number:
			return false
		case c.numeric():
			numbers = append(numbers, x)
			years = years && year(x) && !(year(c.least) && year(c.most))
			if c.least <= x && x <= c.most {
				inside++
			}
		case c.texts > 0:
			texts++
			if c.has {
				repeated++
			}
		}
	}
	switch {
	case len(numbers) == 0:
		return texts > 1 && (repeated == texts || copies > 0 && repeated > 0 || 10*copies > all)
	case repeated > 0:
		return true
	case years || counts(numbers):
		return false
	}
	whole := !slices.ContainsFunc(numbers, func(x float64) bool { return x != math.Trunc(x) })
	if len(numbers) == 1 || !slices.IsSorted(numbers) || !whole && len(numbers) < 4 {
		return true
	}
	return 5*inside >= 4*len(numbers)
}

// repeats reports whether a row has the cells of the first line. A byte order mark may precede it, which also hides the
// quotes of its first cell.
func (r sampledRow) repeats(names []string) bool {
	return slices.EqualFunc(r, names, func(c sampledCell, name string) bool {
		return string(bytes.Trim(c.text, "\uFEFF\"")) == name
	})
}

func year(x float64) bool { return x == math.Trunc(x) && 1800 <= x && x <= 2100 }

// counts reports whether numbers are evenly spaced integers, such as 0, 1, 2 or 10, 20, 30.
func counts(numbers []float64) bool {
	if len(numbers) < 3 {
		return numbers[0] == 0 && (len(numbers) == 1 || numbers[1] == 1)
	}
	step := numbers[1] - numbers[0]
	for i, x := range numbers {
		if x != math.Trunc(x) || step <= 0 || x != numbers[0]+float64(float64(i)*step) {
			return false
		}
	}
	return true
}
