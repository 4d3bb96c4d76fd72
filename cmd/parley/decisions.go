package main

import (
	"regexp"
	"strings"

	"parley/internal/artifact"
)

// routineSetting matches the keys whose automatic values do not change what a model means.
var routineSetting = regexp.MustCompile(`^(optimizer\.|run\.|data\.text\.[^s]|model\.(l2|alpha|eta|passes)$)`)

// userSetting matches the settings that a user could give, unlike trend.
var userSetting = regexp.MustCompile(`^(data|model|optimizer|run)(\.\S+)?$`)

var typeNames = map[string]string{"number": "numeric", "category": "categorical", "time": "datetime", "ignore": "ignored"}

// decisionSentence words a decision event for a terminal. It returns "" for routine settings and
// their trials, which report.json has.
func decisionSentence(e artifact.Event) string {
	d := e.Decision
	text, why := "Using "+d.Subject+"="+d.Value, d.Why
	switch {
	case e.Code == artifact.CodeTrial, e.Code == artifact.CodeSetting && routineSetting.MatchString(d.Subject):
		return ""
	case e.Code == artifact.CodeColumn && typeNames[d.Value] != "":
		why = strings.NewReplacer(", so ignored", "", ", so it is ignored", "").Replace(why)
		subject := "Column " + d.Subject + " is "
		// The subject agrees in number with the pronoun of the reason that follows it.
		if several := strings.Contains(d.Subject, ", "); several && strings.Contains(" "+why, " it") {
			subject = "Each of the columns " + d.Subject + " is "
		} else if several {
			subject = "Columns " + d.Subject + " are "
		}
		text = strings.TrimSuffix(subject+typeNames[d.Value]+", "+d.Missing, ", ")
	case e.Code != artifact.CodeSetting || !userSetting.MatchString(d.Subject):
		return e.Message
	}
	if why == "" {
		return text + "."
	}
	parts := sentences(why)
	parts[0] = text + " (" + strings.TrimSuffix(parts[0], ".") + ")."
	return strings.Join(parts, " ")
}
