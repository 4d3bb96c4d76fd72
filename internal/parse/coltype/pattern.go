package coltype

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// WhyPatterned says that a column which has become a category or an id looks like numbers, times or lists in a notation
// that is not read, with an example and the setting that may help. It returns "" for ordinary names and ids, and for
// columns with so few values that categories lose nothing. values is a sorted sample of its distinct values.
func WhyPatterned(column string, values []string) string {
	if len(values) < MinValues || IsIDName(column) || IsCodeName(column) {
		return ""
	}
	if areHashes(values) {
		return ""
	}
	confirm := fmt.Sprintf("data.read.%s=%s", column, cell.AsCategory)
	if example := ListExample(values); example != "" {
		return fmt.Sprintf("the values of column %s, such as %s, look like lists, but each whole list is taken for "+
			"one name: data.text={field: %[1]s, analyzer: tags} learns their items; %[3]s confirms that they are names",
			column, table.Quote(example), confirm)
	}
	if example := commonPattern(values); example != "" {
		advice := "to use them as such, rewrite them as 1234.5 or 2024-01-31, with a column for each part"
		if r := likelyReading(values); r != cell.Undecided {
			advice = fmt.Sprintf("data.read.%s=%s reads most of them, and the others need data.missing or a correction",
				column, r)
		}
		if !digitRuns.MatchString(example) {
			return fmt.Sprintf("most values of column %s are numbers, but some are not, such as %s, so none is read as "+
				"a number: %s; %s confirms that they are names", column, table.Quote(example), advice, confirm)
		}
		return fmt.Sprintf("the values of column %s, such as %s, share a pattern of digits, but are not read as "+
			"numbers or times: %s; %s confirms that they are names",
			column, table.Quote(example), advice, confirm)
	}
	return ""
}

// areHashes reports whether the values are hexadecimal numbers of one length, most of them with letters, as the
// anonymized categories of click logs are. A few dozen of these often share a pattern of digits by chance.
func areHashes(values []string) bool {
	const shortest = 6
	lettered := 0
	for _, value := range values {
		if len(value) != len(values[0]) || len(value) < shortest || strings.Trim(value, "0123456789abcdefABCDEF") != "" {
			return false
		}
		if strings.ContainsAny(value, "abcfABCF") { // not the d and e of exponents
			lettered++
		}
	}
	return 2*lettered > len(values)
}

var (
	digitRuns  = regexp.MustCompile(`[0-9]+([.,][0-9]+)*`)
	letterRuns = regexp.MustCompile(`\pL+`)
	// serialName matches the patterns of ids such as site-17 and C1042.
	serialName = regexp.MustCompile(`^\pL[\pL_#./:-]*9$`)
	// fileName matches values such as neg/12_3.txt, but not 1200 sq.ft.
	fileName = regexp.MustCompile(`^\S+\.\pL\w{1,3}$`)
)

// patternOf replaces each number of a value by 9. Between several numbers, as in 3 März 2021, each word becomes an a.
// Beside a single number the words stay, since a unit recurs and the name of a street does not.
func patternOf(value string) string {
	pattern := digitRuns.ReplaceAllString(value, "9")
	if strings.Count(pattern, "9") > 1 {
		return letterRuns.ReplaceAllString(pattern, "a")
	}
	return pattern
}

// commonPattern returns an example if most values have one of a few patterns of digits, and otherwise "". Several are
// needed for notations such as 45m, 2h and 1h 30m.
func commonPattern(values []string) (example string) {
	const fewPatterns, mostNumbers, mostOtherWords, longestValue = 4, 7, 2, 48
	counts, examples := map[string]int{}, map[string]string{}
	for _, value := range values {
		x, isNumber := decimal.Float64([]byte(value))
		if len(value) > longestValue || fileName.MatchString(value) || isNumber && isLong(x) {
			continue
		}
		pattern := patternOf(value)
		numbers := strings.Count(pattern, "9")
		if len(letterRuns.FindAllString(pattern, -1)) > numbers+mostOtherWords { // a sentence
			continue
		}
		// Hexadecimal ids and the like have many runs of digits, and codes have leading zeros.
		if numbers > 0 && numbers <= mostNumbers && !serialName.MatchString(pattern) && !cell.IsPadded([]byte(value)) {
			counts[pattern]++
			examples[pattern] = value
		}
	}
	patterns := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(patterns, func(a, b string) int { return counts[b] - counts[a] })
	covered := 0
	for _, pattern := range patterns[:min(fewPatterns, len(patterns))] {
		covered += counts[pattern]
	}
	if 3*covered < 2*len(values) {
		return ""
	}
	isWord := func(value string) bool { return isName([]byte(value)) && !digitRuns.MatchString(value) }
	if i := slices.IndexFunc(values, isWord); patterns[0] == "9" && i >= 0 { // it shows why they are no numbers
		return values[i]
	}
	return examples[patterns[0]]
}

// likelyReading returns the data.read under which most values are numbers or times, or cell.Undecided.
func likelyReading(values []string) cell.Reading {
	var p Profile
	for _, value := range values {
		p.Add([]byte(value), 1)
	}
	most := func(n int64) bool { return 2*n > p.Values() }
	switch {
	case most(p.Numbers), p.Measure(cell.Undecided) != cell.Undecided:
		return cell.AsNumber
	case most(p.Numbers + max(p.Point, p.Comma)):
		return map[bool]cell.Reading{true: cell.CommaNumber, false: cell.PointNumber}[p.Comma > p.Point]
	case most(p.Durations) && p.Long > 0:
		return cell.Duration
	case most(p.Times + p.Periods + p.Clocks):
		return cell.AsTime
	case most(p.Times + max(p.DayFirst, p.MonthFirst)):
		return map[bool]cell.Reading{true: cell.MonthFirst, false: cell.DayFirst}[p.MonthFirst > p.DayFirst]
	}
	return cell.Undecided
}

// ListExample returns one of some distinct values if most are lists such as wifi|pool, and otherwise "". Unlike
// those of prose or of names, the items of lists are few, and recur. Pairs such as 120,80 are no lists.
func ListExample(values []string) (example string) {
	const leastUses = 5 // of the average item
	items, uses, lists := map[string]bool{}, 0, 0
	for _, value := range values {
		before := uses
		for item := range text.Tags([]byte(value)) {
			items[string(item)] = true
			uses++
		}
		if uses-before > 1 {
			lists++
		}
		if uses-before > 1 && (example == "" || len(value) < len(example)) {
			example = value
		}
	}
	if 2*lists <= len(values) || uses < leastUses*len(items) || lists == len(values) && uses == 2*lists {
		return ""
	}
	return example
}
