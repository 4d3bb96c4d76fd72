package feature

import "parley/internal/job"

// Suggest returns the end of a message about an unknown column: the closest name, and the available ones.
func Suggest(name string, columns []string) string {
	if len(columns) == 0 {
		return "the data has no named columns"
	}
	const longest = 64 // the edit distance takes quadratic time
	best, least := "", max(1, min(3, len(name)/3))+1
	for _, column := range columns {
		if max(len(name), len(column)) > longest {
			continue
		}
		if d := job.Distance(name, column); d < least {
			best, least = column, d
		}
	}
	if best != "" {
		best = "did you mean " + best + "? "
	}
	return best + "the columns are " + listOf(columns)
}
