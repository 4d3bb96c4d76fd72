package main

import (
	"regexp"
	"strings"
)

// The messages of coltype.Decision and choice.Decision.
var (
	columnDecision  = regexp.MustCompile(`^(.+?): (number|category|time|ignore)(, \d+ of \d+ missing[^:]*)?(?:: (.*))?$`)
	settingDecision = regexp.MustCompile(`^((?:data|model|optimizer|run)(?:\.\S+)?): ([^:]+): (.*)$`)
	// routineSetting matches the keys whose automatic values do not change what a model means.
	routineSetting = regexp.MustCompile(`^(optimizer\.|run\.|data\.text\.[^s]|model\.(l2|alpha|eta|passes)$)`)
)

var typeNames = map[string]string{"number": "numeric", "category": "categorical", "time": "datetime", "ignore": "ignored"}

// decisionSentence words the message of a decision event for a terminal. It returns "" for routine settings and
// their trials, which report.json has.
func decisionSentence(message string) string {
	var text, why string
	if m := columnDecision.FindStringSubmatch(message); m != nil {
		why = strings.NewReplacer(", so ignored", "", ", so it is ignored", "").Replace(m[4])
		subject := "Column " + m[1] + " is "
		if several := strings.Contains(m[1], ", "); several && strings.Contains(" "+why, " it") {
			subject = "Each of the columns " + m[1] + " is "
		} else if several {
			subject = "Columns " + m[1] + " are "
		}
		text = subject + typeNames[m[2]] + m[3]
	} else if m := settingDecision.FindStringSubmatch(message); m != nil && !routineSetting.MatchString(m[1]) {
		text, why = "Using "+m[1]+"="+m[2], m[3]
	} else if m != nil || strings.HasPrefix(message, "tried ") {
		return ""
	} else {
		return message
	}
	if why == "" {
		return text + "."
	}
	parts := sentences(why)
	parts[0] = text + " (" + strings.TrimSuffix(parts[0], ".") + ")."
	return strings.Join(parts, " ")
}
