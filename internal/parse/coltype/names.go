package coltype

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// entityNames are column names under which a number can only be an id.
var entityNames = []string{"user", "item", "customer", "product", "store"}

// notIDs are words in capitals that begin or end with ID by chance.
var notIDs = []string{
	"PAID", "UNPAID", "PREPAID", "BID", "MID", "AID", "GRID", "ACID", "LIPID", "FLUID", "LIQUID", "SOLID", "HUMID", "RAPID",
	"VALID", "INVALID", "COVID", "HYBRID", "VOID", "MEDICAID", "THYROID", "IDLE", "IDEAL", "IDF", "IDH",
}

// IsIDName reports whether a column is named like an identifier, such as user_id. Measures such as price_index,
// row_count and AMOUNT_PAID are not.
func IsIDName(name string) bool { return namesID(name, true) }

// HasIDWord is IsIDName, but accepts such measures too.
func HasIDWord(name string) bool { return namesID(name, false) }

func namesID(name string, strict bool) bool {
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '_' || r == '-' || r == ' ' || r == '.' })
	if len(words) == 0 {
		return name == ""
	}
	first, last := words[0], words[len(words)-1]
	byChance := func(word string) bool { return strict && slices.Contains(notIDs, word) }
	if isEntity(name) || strings.HasSuffix(name, "Id") || strings.HasSuffix(name, "ID") && !byChance(last) ||
		strings.HasPrefix(name, "ID") && !byChance(first) {
		return true
	}
	for i, word := range words {
		switch strings.ToLower(word) {
		case "id", "uid", "uuid", "guid":
			return true
		case "key":
			if !strict || i == len(words)-1 {
				return true
			}
		case "index", "row":
			if !strict || len(words) == 1 || i > 0 && (isEntity(words[i-1]) || strings.EqualFold(words[i-1], "row")) {
				return true
			}
		}
	}
	return false
}

func isEntity(word string) bool { return slices.Contains(entityNames, strings.ToLower(word)) }

var (
	// wordBreaks matches what separates the words of a name: punctuation, or the start of a capitalized word.
	wordBreaks = regexp.MustCompile(`[-_ ./]+|([a-z])([A-Z])`)
	// codeName matches the end of a column name that denotes a code. measureName matches words that show the column to
	// be a quantity after all, as in lines_of_code.
	codeName = regexp.MustCompile(`\b(code|(zip|post|postal|pin|area|bar)code|zip|zcta|postal|plz|postleitzahl|cep|fips|geoid|tract|` +
		`naics|nace|mcc|icd|drg|sku|upc|ean|gtin|isbn|region|` +
		`(user|item|customer|product|store|shop|branch|account|route|flight) (no|nr|nbr|number)) ?\d*$`)
	measureName = regexp.MustCompile(`\b(of|per|by|in|to|is|has|same|n|num|count|total|sum|mean|avg|median|lines|pop|population)\b`)
)

// IsCodeName reports whether a column is named like a code, such as zip or productCode, but not lines_of_code.
func IsCodeName(name string) bool {
	words := strings.ToLower(wordBreaks.ReplaceAllString(name, "$1 $2"))
	return codeName.MatchString(words) && !measureName.MatchString(words)
}

var ratioName = regexp.MustCompile(`\b(ratio|odds|scale|aspect|dilution|score|result|verse)s?\b`)

// IsRatioName reports whether a column is named so that a cell such as 1:25 is a ratio or a score, and not a time.
func IsRatioName(name string) bool {
	return ratioName.MatchString(strings.ToLower(wordBreaks.ReplaceAllString(name, "$1 $2")))
}

var durationName = regexp.MustCompile(`\b(duration|dauer|length|elapsed|pace|lap|runtime|(run|play|chip|net|gun|race|talk|wait) time)s?\b`)

// IsDurationName reports whether a column is named so that a cell such as 12:30 is a duration, and not a time of day.
func IsDurationName(name string) bool {
	return durationName.MatchString(strings.ToLower(wordBreaks.ReplaceAllString(name, "$1 $2")))
}

// NameWords cuts a name such as ClaimNb or claim_count into words in lower case.
func NameWords(name string) []string {
	var b strings.Builder
	last := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(last) {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
		last = r
	}
	return strings.FieldsFunc(b.String(), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// HasWord reports whether a name has one of some words.
func HasWord(name string, words []string) bool {
	return slices.ContainsFunc(NameWords(name), func(w string) bool { return slices.Contains(words, w) })
}

// PlainName returns a name in lower case, without punctuation.
func PlainName(name string) string { return strings.Join(NameWords(name), "") }

var (
	// rowName matches the PlainName under which pandas, R, polars and databases write row numbers.
	rowName = regexp.MustCompile(`^(unnamed0\d*|indexlevel\d+|row(names?|number|num|nr|no|id|index|idx))$`)
	// possibleRowName matches names that quantities have too, such as the x of a point.
	possibleRowName = regexp.MustCompile(`^(index|idx|level_?0|row|X|X1|\.\.\.1|_c0|column0|#)$`)
	// periodName matches numbers that count time, which can have one row each too.
	periodName = regexp.MustCompile(
		`^(t|time|timestep|step|period|year|yr|quarter|month|week|day|hour)s?(no|nr|num|number|index|idx)?$`)
	timeName = regexp.MustCompile(`(?i)time|date|stamp|epoch|^ts$|_ts$|_at$`)
	// calendarWords are words in the names of columns of dates or months, beside those of timeName.
	calendarWords = strings.Fields("day dt ds dob ymd yyyymmdd month yearmonth ym yyyymm period datum monat " +
		"fecha mes mois")
	// serialWords end the names of identifiers, such as InvoiceNo.
	serialWords = strings.Fields("no nr code invoice")
)

func isRowName(name string) bool    { return rowName.MatchString(PlainName(name)) }
func mayBeRowName(name string) bool { return possibleRowName.MatchString(name) }

func isPeriodName(name string) bool {
	return periodName.MatchString(PlainName(name)) || slices.ContainsFunc(NameWords(name), periodName.MatchString)
}

// IsTimeName reports whether a column's name suggests that its numbers are Unix times.
func IsTimeName(name string) bool { return timeName.MatchString(name) }

func isCalendarName(name string) bool { return IsTimeName(name) || HasWord(name, calendarWords) }

// IsSerialName reports whether a name ends like that of a serial number.
func IsSerialName(name string) bool {
	words := NameWords(name)
	return len(words) > 0 && slices.Contains(serialWords, words[len(words)-1])
}

var (
	countWords = strings.Fields(`count counts cnt nb num n claims numclaims claimnb visits events cases incidents
		accidents deaths defects goals orders clicks calls`)
	amountWords = strings.Fields(`price cost amount income salary revenue age year rating score stars quality grade
		class category level delay`)
)

// IsCountName reports whether a label is named like a count.
func IsCountName(name string) bool { return HasWord(name, countWords) }

// IsAmountName reports whether a label is named like another number than a count.
func IsAmountName(name string) bool { return HasWord(name, amountWords) }
