package columnar

import (
	"bytes"

	"parley/internal/rows/table"
)

// truthsKey is the key of the file metadata that stores Schema.Truths.
const truthsKey = "parley.truths"

// respell changes the cells true and false of a column to the capitalization of spelling, which is True or TRUE. This
// restores the text from which the file was converted.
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
