package table

import (
	"fmt"
	"regexp"
	"strconv"
)

var (
	// DecimalSyntax matches the numbers of the sparse text formats.
	DecimalSyntax = regexp.MustCompile(`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$`)
	isNaNInf      = regexp.MustCompile(`(?i)^[+-]?(nan|inf|infinity)$`)
)

// ExplainNumber returns why a token is no finite float32, or "". what names the token, such as "label".
// advice is added to the message for a token that is no number at all.
func ExplainNumber(what, token, advice string) string {
	switch {
	case isNaNInf.MatchString(token):
		return fmt.Sprintf("%s %s is not finite: remove the row or the feature", what, Quote(token))
	case !DecimalSyntax.MatchString(token):
		return fmt.Sprintf("%s %s is not a number: write it in plain decimal digits%s", what, Quote(token), advice)
	}
	if _, err := strconv.ParseFloat(token, 32); err != nil {
		return fmt.Sprintf("%s %s is outside the range of 32-bit floats", what, Quote(token))
	}
	return ""
}
