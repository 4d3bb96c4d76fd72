package survey

import (
	"strconv"

	"parley/internal/diagnostics/leakage"
	"parley/internal/linalg/parallel"
)

// These limits are looser than those of the warning in training, since a profile only suggests what to look at.
const (
	leakError = 0.02 // a column leaks if its error is at most this share of the null model's
	leakRows  = 15   // the minimum of rows whose label is not the most frequent one
)

// findLeaks lists the columns that alone predict the label almost perfectly.
func (s *Survey) findLeaks() {
	label := s.Label.Values
	rows := label.sample.Present()
	regression := label.isNumeric() && label.Distinct > 2
	var target *leakage.Target
	if regression {
		target = leakage.ForNumbers(pick(label.sample.Numbers, rows))
	} else {
		target = leakage.ForClasses(pick(label.sample.Texts, rows))
	}
	if target.Minority() < leakRows {
		return
	}
	leaks := make([]bool, len(s.Columns))
	parallel.Do(len(s.Columns), cellWork*len(s.Columns)*len(rows), func(i int) {
		c := &s.Columns[i]
		var left float64
		switch {
		case c == label, c.isID(), c.Type == Unread, regression && c.datesRows(): // a trend is no leak
			return
		case c.Type == Text: // only test whether the text is missing
			cells := pick(c.sample.Texts, rows)
			for row, text := range cells {
				cells[row] = strconv.FormatBool(text == "")
			}
			left = target.ErrorByCategories(cells)
		case c.sample.Numbers != nil:
			left = target.ErrorByNumbers(pick(c.sample.Numbers, rows))
		default:
			left = target.ErrorByCategories(pick(c.sample.Texts, rows))
		}
		leaks[i] = left <= leakError*target.NullError()
	})
	for i, c := range s.Columns {
		if leaks[i] {
			s.Label.Leaks = append(s.Label.Leaks, c.Name)
		}
	}
}
