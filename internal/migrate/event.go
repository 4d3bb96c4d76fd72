package migrate

import (
	"regexp"
	"strings"
)

// The events and outcomes of releases up to 0.4.0 have only a message, where later ones have fields. This file derives
// these from the wording of those releases. No other code may read the wording of an event.

var (
	columnMessage  = regexp.MustCompile(`^(.+?): (number|category|time|ignore)(?:, (\d+ of \d+ missing[^:]*))?(?:: (.*))?$`)
	settingMessage = regexp.MustCompile(`^((?:data|model|optimizer|run)(?:\.\S+)?): ([^:]+): (.*)$`)
)

// EventFields are the fields of an artifact.Event that an old one lacks.
type EventFields struct {
	Code, ModelSHA256 string
	Decision          Decision
}

// Decision has the fields of artifact.Decision.
type Decision struct{ Subject, Value, Missing, Why string }

// Event returns the fields of an event that has neither a code nor the hash of a model.
func Event(kind, message string) EventFields {
	switch {
	case kind == "saved":
		return EventFields{ModelSHA256: strings.TrimPrefix(message, "model ")}
	case kind == "evaluation" && strings.HasPrefix(message, "epoch "):
		return EventFields{Code: "epoch"}
	case kind == "end" && message == "done":
		return EventFields{Code: "done"}
	case kind == "end" && strings.HasPrefix(message, "stopped: "):
		return EventFields{Code: "stopped"}
	case kind == "end":
		return EventFields{Code: "failed"}
	case kind == "decision":
		return decision(message)
	}
	return EventFields{}
}

func decision(message string) EventFields {
	if m := columnMessage.FindStringSubmatch(message); m != nil {
		return EventFields{Code: "column", Decision: Decision{Subject: m[1], Value: m[2], Missing: m[3], Why: m[4]}}
	}
	if m := settingMessage.FindStringSubmatch(message); m != nil {
		return EventFields{Code: "setting", Decision: Decision{Subject: m[1], Value: m[2], Why: m[3]}}
	}
	if strings.HasPrefix(message, "tried ") {
		return EventFields{Code: "trial"}
	}
	return EventFields{}
}

// Outcome returns what the fault of an old job's outcome says: whether it found no checkpoint, and why it was stopped.
func Outcome(fault string, stopped bool) (noCheckpoint bool, stopReason string) {
	if stopped {
		stopReason = strings.TrimPrefix(fault, "stopped: ")
	}
	return strings.Contains(fault, "no checkpoint to resume from"), stopReason
}
