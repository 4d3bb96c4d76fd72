package display

import (
	"fmt"
	"strings"
)

// Plural returns a number with its noun, whose plural must end in s: "1 row" or "3 rows".
func Plural[T int | int64](n T, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Abbreviate joins the first names of a list for a message, and counts the others: "a, b and 3 more".
func Abbreviate(names []string, shown int) string {
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

// Shorten cuts a text to a number of characters, of which the last is then an ellipsis.
func Shorten(text string, most int) string {
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}
