package job

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/report/display"
)

// Fault is one error in a job.
type Fault struct {
	// Where is "file:line", "file", or "override key=value"; it is empty for a
	// job that did not come from text.
	Where string
	// Key is the path of the key, such as run.epochs; it is empty when the
	// fault is not one key's, or when Where names the key already.
	Key string
	// Text says what is wrong and what to do.
	Text string
	// IdleKey is the path of the key if the fault is that it has no effect in this job, and is empty otherwise.
	IdleKey string
}

// String returns the location, job key and text on one line, omitting those that are empty.
func (f Fault) String() string {
	parts := slices.DeleteFunc([]string{f.Where, f.Key, f.Text}, func(s string) bool { return s == "" })
	return strings.Join(parts, ": ")
}

// Idle returns the keys that have no effect in a job, or nil if it has other errors too. err is the
// error of Load. Without these keys the job is valid.
func Idle(err error) (keys []string) {
	faults, _ := errors.AsType[Faults](err)
	for _, f := range faults {
		if f.IdleKey == "" {
			return nil
		}
		keys = append(keys, f.IdleKey)
	}
	return keys
}

// Faults are all errors of a job, in the order of the file and the overrides. Errors of this package wrap it, and have
// the kind param.Invalid.
type Faults []Fault

// Error returns one line per fault.
func (f Faults) Error() string { return display.Join(buffer.Map(f, Fault.String)) }

// invalid returns the faults as an error, or nil.
func (f Faults) invalid() error {
	if f == nil {
		return nil
	}
	return &param.Error{Kind: param.Invalid, Err: f}
}

// maxFaults bounds what is reported of a file that is not a job at all.
const maxFaults = 100

// textPosition is a line and column in the job file or, if override > 0, in that override, counted from 1.
type textPosition struct{ override, line, column int }

// textSource is where the text of a job comes from: a file and overrides.
type textSource struct {
	name      string // of the file
	overrides []string
}

func (s textSource) where(p textPosition) string {
	switch {
	case p.override > 0:
		text := s.overrides[p.override-1]
		key, value, found := strings.Cut(text, "=")
		if !found || scheme.MatchString(text) {
			return "override " + printable(shownWithin(text))
		}
		key += "=" + shownWithin(value)
		return "override " + printable(key)
	case p.line > 0:
		return fmt.Sprintf("%s:%d", printable(s.name), p.line)
	default:
		return printable(s.name)
	}
}

// faultCollector collects the faults found while one job is parsed or validated.
type faultCollector struct {
	textSource
	at     map[string]textPosition // the keys that were given; nil for a job that was not parsed
	faults []positionedFault
	more   int             // faults beyond maxFaults
	bad    map[string]bool // keys whose value was rejected; they get no further faults
	unseen error           // why the format of the training data could not be detected, or nil
	// alternatives are the faults whose advice pruneAdvice can test.
	alternatives []alternative
}

// positionedFault is a Fault with the position by which it is sorted.
type positionedFault struct {
	at    textPosition
	fault Fault
}

func newFaultCollector(s textSource) *faultCollector {
	return &faultCollector{textSource: s, bad: map[string]bool{}}
}

// given reports whether the job file or an override sets a key.
func (r *faultCollector) given(path string) bool {
	_, ok := r.at[path]
	return ok
}

func (r *faultCollector) givenAny(paths ...string) bool { return slices.ContainsFunc(paths, r.given) }

func (r *faultCollector) full() bool { return len(r.faults) >= maxFaults }

// add reports a fault. key may be empty.
func (r *faultCollector) add(at textPosition, key, format string, args ...any) {
	if r.full() {
		r.more++
		return
	}
	f := Fault{Where: r.where(at), Key: key, Text: fmt.Sprintf(format, args...)}
	if at.override > 0 && strings.HasPrefix(r.overrides[at.override-1], key+"=") {
		f.Key = ""
	}
	r.faults = append(r.faults, positionedFault{at, f})
}

// reject reports that the value of a key is unusable.
func (r *faultCollector) reject(at textPosition, key, format string, args ...any) {
	r.bad[key] = true
	r.add(at, key, format, args...)
}

// isBad reports whether the value of a key, or of one above it, was rejected.
func (r *faultCollector) isBad(key string) bool {
	for ; key != ""; key = parentOf(key) {
		if r.bad[key] {
			return true
		}
	}
	return false
}

// err returns the faults in order, or nil.
func (r *faultCollector) err() error {
	slices.SortStableFunc(r.faults, func(a, b positionedFault) int {
		return cmp.Or(cmp.Compare(a.at.override, b.at.override),
			cmp.Compare(a.at.line, b.at.line), cmp.Compare(a.at.column, b.at.column))
	})
	all := Faults(buffer.Map(r.faults, func(f positionedFault) Fault { return f.fault }))
	if r.more > 0 {
		all = append(all, Fault{Where: printable(r.name), Text: fmt.Sprintf("and %d more errors", r.more)})
	}
	return all.invalid()
}

// maxShown bounds what a message repeats of the input, in bytes.
const maxShown = 120

// shorten truncates s to maxShown.
func shorten(s string) string {
	if len(s) <= maxShown {
		return s
	}
	return strings.ToValidUTF8(s[:maxShown-3], "") + "..."
}

// printable returns s as a message may show it: on one line, and shortened if it is long.
func printable(s string) string {
	s = shorten(s)
	if strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) || r == utf8.RuneError }) {
		return strconv.Quote(s)
	}
	return s
}

// fault reports a fault of the key at path, unless it has one already.
func (r *faultCollector) fault(path, format string, args ...any) {
	if r.isBad(path) {
		return
	}
	at := path
	for at != "" && !r.given(at) {
		at = parentOf(at)
	}
	r.reject(r.at[at], path, format, args...)
}
