package serve

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/datashard/format/jsonl"
	"parley/internal/job"
	"parley/predict"
)

// The parameters of a request, beside the signatures that an envelope selects by their names.
const (
	topParameter         = "top"
	includeSeenParameter = "include_seen"
	intervalParameter    = "interval"
	contextParameter     = "context"
)

// The default and maximum number of documents, features or items listed per row.
const (
	defaultTop = 10
	maxTop     = 1000
)

// readParameters reads the request parameters that are common to all APIs, and warns of unknown ones. others are
// further names that the caller's API accepts.
func (c *call) readParameters(parameters jsonl.Cursor, others []string) (err error) {
	if text := parameters.Member(topParameter).String(); text != "" {
		if c.top, err = strconv.Atoi(text); err != nil || c.top < 1 || c.top > maxTop {
			return fmt.Errorf("top is %.20s: give an integer from 1 to %d", text, maxTop)
		}
	}
	if err := c.readWhere(parameters); err != nil {
		return err
	}
	if parameters.Peek() != '{' {
		return nil
	}
	if value := parameters.Member(intervalParameter); value.Peek() != 0 && value.Peek() != 'n' { // null is like no value
		if c.interval, err = strconv.ParseFloat(value.String(), 64); err != nil {
			return errors.New("the interval is not a number: give a coverage, such as 0.9")
		}
		if err := c.version.CheckInterval(c.interval); err != nil {
			return err
		}
	}
	known := append([]string{topParameter}, others...)
	if c.version.Corpus != nil {
		known = append(known, whereParameter)
	}
	if c.version.Stored.Intervals != nil {
		known = append(known, intervalParameter)
	}
	if c.version.Output == predict.Items {
		known = append(known, includeSeenParameter)
		c.includeSeen, err = readBool(parameters, includeSeenParameter)
	}
	for parameters.Enter(); parameters.More(); parameters.Skip() {
		if name := string(parameters.Key()); !slices.Contains(known, name) {
			c.checkPlace(name, parameters, amongParameters)
			c.warnUnknown("parameter", name, known)
		}
	}
	return err
}

// amongParameters is the place of the request's parameters, for checkPlace.
const amongParameters = "among the parameters"

// unknownKey handles a member of the body that its API does not have.
func (c *call) unknownKey(name string, value jsonl.Cursor, known []string) {
	c.checkPlace(name, value, "beside the rows")
	c.warnUnknown("key", name, known)
}

// checkPlace fails the request if a member has no effect in its place, but would change the answer in another. The client
// would take that for the answer to its question, as with a filter that was never applied.
func (c *call) checkPlace(name string, value jsonl.Cursor, place string) {
	if c.misplaced != nil || value.Peek() == 'n' || value.Peek() == 'f' { // null and false are like no value
		return
	}
	recommends := c.version.Output == predict.Items
	var advice string
	switch {
	case name == "params" || name == "parameters":
		c.checkMembers(value, fmt.Sprintf("in %q %s", name, place))
	case recommends && name == predict.ItemsField.String() && value.Peek() == '[':
		advice = fmt.Sprintf("to limit the candidates, put %q in each row", predict.CandidatesField)
	case recommends && predict.IsRuleField(name), c.version.Query != nil && name == predict.ExcludeField.String():
		advice = "put it in each row, or send it as an input tensor"
	case slices.Contains(signatureNames, name):
		advice = fmt.Sprintf(`request it with "params": {%q: true}, or in the Open Inference Protocol with `+
			`"outputs": [{"name": %[1]q}]`, name)
	case name == contextParameter && value.Peek() == '{':
		advice = `put it in the request's "params", or repeat its fields in each row or tensor`
	case name == "filter" && (c.version.Corpus != nil || recommends):
		advice = c.filterAdvice()
	case place == amongParameters && c.version.readsField(name):
		advice = fmt.Sprintf(`put it in each row, or share it with "params": {"context": {%q: ...}}`, name)
	case place == amongParameters:
	case name == topParameter, name == whereParameter, name == intervalParameter, recommends && name == includeSeenParameter:
		advice = `put it in the request's "params", or in the Open Inference Protocol in its "parameters"`
	}
	if advice != "" {
		c.misplaced = fmt.Errorf("%q has no effect %s: %s", name, place, advice)
	}
}

func (c *call) filterAdvice() string {
	if c.version.Corpus == nil {
		return fmt.Sprintf("put %q or %q in each row", predict.CandidatesField, predict.ExcludeField)
	}
	return `give a condition as the parameter "where", as in "where": "year >= 2020"`
}

// readsField reports whether the rows of any request to a version may have a field.
func (v *version) readsField(name string) bool {
	reads := func(m *predict.Model) bool {
		return m != nil && (m.Input([]byte(name)) != nil || m.ReadsWithin([]byte(name)))
	}
	return reads(v.Model) || reads(v.Query)
}

// checkMembers is checkPlace for all members of an object. It ignores other values.
func (c *call) checkMembers(object jsonl.Cursor, place string) {
	if object.Peek() != '{' {
		return
	}
	for object.Enter(); object.More(); object.Skip() {
		c.checkPlace(string(object.Key()), object, place)
	}
}

// readBool reads a parameter that is false if it is absent.
func readBool(parameters jsonl.Cursor, name string) (bool, error) {
	value := parameters.Member(name).String()
	if value != "" && value != "true" && value != "false" {
		return false, fmt.Errorf("params: %s is %.20s: give true or false", name, value)
	}
	return value == "true", nil
}

// warnUnknown notes a name that has no effect. It is no error, since clients and proxies add names of their own.
func (c *call) warnUnknown(what, name string, known []string) {
	const most, longest = 5, 40
	if len(c.warnings) >= most {
		return
	}
	name = name[:min(len(name), longest)]
	known = slices.DeleteFunc(slices.Clone(known), func(k string) bool { return slices.Contains(clientParameters, k) })
	var advice string
	output := closest(name, signatureNames)
	switch meant := closest(name, known); {
	case meant != "":
		advice = fmt.Sprintf("did you mean %q?", meant)
	case name == includeSeenParameter && c.version.Output != predict.Items:
		advice = "it applies only to models that recommend"
	case output != "" && slices.Contains(known, "outputs"), output != "" && what == "parameter":
		advice = fmt.Sprintf(`request it with "outputs": [{"name": %q}]`, output)
	case output != "":
		advice = fmt.Sprintf(`request it with "params": {%q: true}`, output)
	}
	text := fmt.Sprintf("the %s %+q is unknown and was ignored: ", what, name)
	c.warnings = append(c.warnings, text+cmp.Or(advice, "use one of "+strings.Join(known, ", ")))
	if advice != "" {
		c.mistakes = append(c.mistakes, text+advice)
	}
}

// closest returns the known name that another one is a misspelling of, or begins like, or else "".
func closest(name string, known []string) (best string) {
	const prefix = 3
	least := 1 << 10
	for _, k := range known {
		d := job.Distance(name, k)
		if d < least && (d <= len(k)/4 || len(name) >= prefix && strings.EqualFold(name[:prefix], k[:min(len(k), prefix)])) {
			best, least = k, d
		}
	}
	return best
}

// jsonEnd ends a response that is a JSON object.
const jsonEnd = "}\n"

// withMistakes adds the likely mistakes to the last part of a response, if that is a JSON object.
func (c *call) withMistakes(last []byte) []byte {
	layout := c.outputs[len(c.outputs)-1].layout
	if len(c.mistakes) == 0 || layout != inArray && layout != inTensor {
		return last
	}
	last = last[:len(last)-len(jsonEnd)]
	if layout == inArray {
		last = appendJSON(append(last, `,"warnings":`...), c.mistakes)
	} else { // the warnings are one string parameter, since clients reject unknown keys and non-scalar parameters
		last = appendJSON(append(last, `,"parameters":{"warnings":`...), strings.Join(c.mistakes, "; "))
		last = append(last, '}')
	}
	return append(last, jsonEnd...)
}

// reportWarnings puts the warnings into headers, which csv responses have too. It also logs them, at most once a minute,
// because most clients show only the predictions.
func (c *call) reportWarnings(w http.ResponseWriter, now time.Time) {
	for _, text := range c.warnings {
		w.Header().Add("Parley-Warning", text)
	}
	if isDueForLog(&c.server.warned, now) {
		c.server.config.Logger.Warn("a request was answered with warnings", "model", c.model.name, "warnings", c.warnings)
	}
}
