package columnar

import (
	"bytes"

	"parley/internal/rows/table"
)

// truthsKey is the metadata of a table that has Schema.Truths.
const truthsKey = "parley.truths"

// respell writes the words true and false of a column as true was spelled in the text that it
// comes from: True or TRUE.
func respell(c *table.Column, spelling string) {
	switch spelling {
	case "TRUE":
		copy(c.Text, bytes.ToUpper(c.Text))
	case "True":
		for i, start := range c.Start {
			if start < c.End[i] {
				c.Text[start] -= 'a' - 'A'
			}
		}
	}
}
