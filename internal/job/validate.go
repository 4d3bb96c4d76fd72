package job

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/internal/process/panics"
)

// Validate reports all faults of the job at once, as Faults, or returns nil.
func (j *Job) Validate() error {
	if j.Task != nil {
		return j.validateTask()
	}
	c := checker{faultCollector: newFaultCollector(textSource{})}
	c.job(j)
	return c.err()
}

// checker validates a Job. It has the rules that involve several keys, and leaves the constraints of single keys to
// tagChecker.
type checker struct {
	*faultCollector
}

// tagChecker walks through the values of a job, and checks each against the constraints in its struct tag.
type tagChecker struct {
	*faultCollector
}

// outputScheme begins the URLs that results can be written to.
const outputScheme = "s3://"

func (c *checker) job(j *Job) {
	tagChecker{c.faultCollector}.fields("", reflect.ValueOf(j).Elem())
	c.outputPath("output", j.Output)
	c.events(j)
	c.customData(j)
	c.steps(j)
	c.stream(j)
	c.data(j)
	c.train(j)
}

func (c tagChecker) fields(path string, v reflect.Value) {
	for _, f := range fieldsOf(v.Type()) {
		p := join(path, f.key)
		given := c.given(p)
		value := v.FieldByIndex(f.index)
		if f.optional && isEmpty(value) && !given {
			continue
		}
		_, nested := isMapping(f.typ)
		value = reflect.Indirect(value)
		switch {
		case !value.IsValid(): // the decoder has rejected the value
		case f.rule.required && !nested && value.IsZero() && !given:
			c.fault(p, "is required; add it%s", allowedValues(f.rule))
		default:
			c.value(p, value, f.rule)
		}
	}
}

// allowedValues names the values that a key may have.
func allowedValues(r valueConstraints) string {
	if r.enum == nil {
		return ""
	}
	return ": " + orList(r.enum)
}

func (c tagChecker) value(path string, v reflect.Value, r valueConstraints) {
	text := ""
	switch v.Kind() {
	case reflect.Struct:
		c.fields(path, v)
	case reflect.Slice:
		if v.Type() == namesType && v.Len() == 1 && !c.given(itemOf(path, 0)) {
			text = checkText(v.Index(0).String(), r)
			break
		}
		text = checkLength(v.Len(), r)
		for i := range v.Len() {
			c.value(itemOf(path, i), v.Index(i), r)
		}
	case reflect.Map:
		c.names(path, v, r)
	case reflect.String:
		if w, ok := v.Interface().(ClassWeight); ok && w.ByClass() != nil {
			c.names(path, reflect.ValueOf(w.ByClass()), classWeightBounds)
			break
		}
		if l, ok := v.Interface().(Loss); ok && l.Formula() != nil {
			c.fields(path, reflect.ValueOf(*l.Formula()))
			break
		}
		text = checkText(v.String(), r)
	case reflect.Float64:
		text = checkFloat(v.Float(), r)
		if text != "" && v.Float() == 0 && path == "data.holdout" {
			text += "; to train on all rows, remove it or set data.holdout=null"
		}
	case reflect.Int, reflect.Int64:
		text = checkInt(v.Int(), r)
	}
	if text != "" {
		c.fault(path, "%s", text)
	}
}

// names checks a mapping of names to values, in the order of the names.
func (c tagChecker) names(path string, v reflect.Value, r valueConstraints) {
	keys := v.MapKeys()
	slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
	for _, key := range keys {
		p := join(path, printable(key.String()))
		if !utf8Text(key.String()) {
			c.fault(p, "a name must be printable text on one line")
		}
		c.value(p, v.MapIndex(key), r)
	}
}

func checkLength(n int, r valueConstraints) string {
	least, most := int(parseBound(r.minItems, 0)), int(parseBound(r.maxItems, math.MaxInt32))
	switch {
	case n >= least && n <= most:
		return ""
	case r.maxItems == r.minItems:
		return fmt.Sprintf("must have %d items, not %d", least, n)
	case n == 0 && least == 1:
		return "must not be empty"
	case n > most:
		return fmt.Sprintf("must have at most %d items, not %d", most, n)
	default:
		return fmt.Sprintf("must have at least %d items, not %d", least, n)
	}
}

func checkText(s string, r valueConstraints) string {
	switch {
	case r.enum != nil:
		if slices.Contains(r.enum, s) {
			return ""
		}
		return enumFault(s, r.enum)
	case s == "" && r.minLength != "":
		return "must not be empty"
	case !utf8Text(s):
		return "must be printable text on one line, not " + strconv.QuoteToASCII(shorten(s))
	case r.maxLength != "" && len(s) > int(parseNumber(r.maxLength)):
		return fmt.Sprintf("must be at most %s characters long, not %d", r.maxLength, len(s))
	case r.pattern != "" && !regexp.MustCompile(r.pattern).MatchString(s):
		return fmt.Sprintf("must be letters, digits, dots, dashes and underscores, the first a letter or digit, not %q", s)
	}
	return ""
}

func checkInt(i int64, r valueConstraints) string {
	low, high := parseBound(r.min, math.MinInt64), parseBound(r.max, math.MaxInt64)
	switch {
	case i < low:
		return fmt.Sprintf("must be at least %s, not %d", r.min, i)
	case i > high:
		return fmt.Sprintf("must be at most %s, not %d", r.max, i)
	}
	return ""
}

func checkFloat(f float64, r valueConstraints) string {
	text := strconv.FormatFloat(f, 'g', -1, 64)
	switch {
	case math.IsNaN(f) || math.IsInf(f, 0):
		return "must be a finite number, not " + text
	case r.min != "" && f < parseNumber(r.min):
		return "must be at least " + r.min + ", not " + text
	case r.above != "" && f <= parseNumber(r.above):
		return "must be more than " + r.above + ", not " + text
	case r.max != "" && f > parseNumber(r.max):
		return "must be at most " + r.max + ", not " + text
	case r.below != "" && f >= parseNumber(r.below):
		return "must be less than " + r.below + ", not " + text
	}
	return ""
}

func parseNumber(s string) float64 {
	return panics.Must(strconv.ParseFloat(s, 64))
}

// parseBound parses an integer bound, or returns none for "".
func parseBound(s string, none int64) int64 {
	if s == "" {
		return none
	}
	return int64(parseNumber(s))
}

// utf8Text reports whether s is valid UTF-8 without control characters.
func utf8Text(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}
