package main

import (
	"regexp"
	"strings"

	"parley/internal/artifact"
	"parley/internal/job"
)

// routineSetting matches the keys whose automatic values do not change what a model means, such as hyperparameters.
var routineSetting = regexp.MustCompile(`^(optimizer\.|run\.|data\.text\.[^s]|model\.(l2|alpha|eta|passes|confidence|` +
	`gam|layers|trees|leaves|min_rows|bins|row_fraction|column_fraction)$)`)

// isRoutine reports whether a decision leaves the user nothing to know or decide, so that only the report and the
// events have it. j may be nil.
func isRoutine(e artifact.Event, j *job.Job) bool {
	switch d := e.Decision; {
	case e.Code != artifact.CodeSetting:
		return e.Code == artifact.CodeTrial
	case d.Subject == "optimizer.kind" && d.Value == "adagrad": // unlike the other defaults, it stops short of the optimum
		return false
	case j != nil && j.Auto != nil && j.Auto.SelectedBy != "" && strings.Contains(d.Why, j.Auto.SelectedBy):
		return false // a key of the user's has switched off a default
	default:
		return routineSetting.MatchString(d.Subject)
	}
}

// copiesKey has all features as its value, which would fill several lines.
const copiesKey = "data.split.copies"

// decisionLine words a decision event for a log.
func decisionLine(e artifact.Event) string {
	if e.Code == artifact.CodeSetting && e.Decision.Subject == copiesKey {
		return copiesKey + ": " + e.Decision.Why
	}
	return e.Message
}

// userSetting matches the settings that a user could give, unlike trend.
var userSetting = regexp.MustCompile(`^(data|model|optimizer|run)(\.\S+)?$`)

var singularPronoun = regexp.MustCompile(`\bits?\b`)

var typeNames = map[string]string{"number": "numeric", "category": "categorical", "time": "datetime", "ignore": "ignored"}

// decisionSentence words a decision event for a terminal.
func decisionSentence(e artifact.Event) string {
	d := e.Decision
	text, why := "Using "+d.Subject+"="+d.Value, d.Why
	switch {
	case e.Code == artifact.CodeSetting && d.Subject == copiesKey:
		text = "Using " + copiesKey
	case e.Code == artifact.CodeColumn && typeNames[d.Value] != "":
		why = strings.NewReplacer(", so ignored", "", ", so it is ignored", "").Replace(why)
		subject := "Column " + d.Subject + " is "
		// The subject agrees in number with the pronoun of the reason that follows it.
		if several := strings.Contains(d.Subject, ", "); several && singularPronoun.MatchString(why) {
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
