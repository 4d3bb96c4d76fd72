package coltype

import (
	"regexp"
	"slices"
	"strings"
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
