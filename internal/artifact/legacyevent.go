package artifact

import (
	"encoding/json"
	"regexp"
	"strings"
)

// The events of releases up to 0.4.0 have no Code, ModelSHA256 or Decision. This file derives them from the messages
// that those releases wrote. No other code may read the wording of an event, and today's events never depend on it.

var (
	legacyColumn  = regexp.MustCompile(`^(.+?): (number|category|time|ignore)(?:, (\d+ of \d+ missing[^:]*))?(?:: (.*))?$`)
	legacySetting = regexp.MustCompile(`^((?:data|model|optimizer|run)(?:\.\S+)?): ([^:]+): (.*)$`)
)

// UnmarshalJSON reads an event of any release.
func (e *Event) UnmarshalJSON(text []byte) error {
	type fields Event // without this method
	err := json.Unmarshal(text, (*fields)(e))
	if e.Code == "" && e.ModelSHA256 == "" {
		e.upgradeLegacy()
	}
	return err
}

func (e *Event) upgradeLegacy() {
	switch {
	case e.Kind == EventSaved:
		e.ModelSHA256 = strings.TrimPrefix(e.Message, "model ")
	case e.Kind == EventEvaluation && strings.HasPrefix(e.Message, "epoch "):
		e.Code = CodeEpoch
	case e.Kind == EventEnd && e.Message == "done":
		e.Code = CodeDone
	case e.Kind == EventEnd && strings.HasPrefix(e.Message, "stopped: "):
		e.Code = CodeStopped
	case e.Kind == EventEnd:
		e.Code = CodeFailed
	case e.Kind == EventDecision:
		if m := legacyColumn.FindStringSubmatch(e.Message); m != nil {
			e.Code, e.Decision = CodeColumn, Decision{Subject: m[1], Value: m[2], Missing: m[3], Why: m[4]}
		} else if m := legacySetting.FindStringSubmatch(e.Message); m != nil {
			e.Code, e.Decision = CodeSetting, Decision{Subject: m[1], Value: m[2], Why: m[3]}
		} else if strings.HasPrefix(e.Message, "tried ") {
			e.Code = CodeTrial
		}
	}
}
