package param

import "fmt"

// Warning says why a model may not be what the user meant. It does not fail the job. report.json
// lists the warnings of a job, and docs/reference/warnings.md their codes.
type Warning struct {
	// Code is a stable name in snake case, for programs.
	Code string `json:"code"`
	// Message says what is wrong and what to do. It names only keys that the job could change.
	Message string `json:"message"`
}

// Warningf returns a warning; the format is that of fmt.Sprintf.
func Warningf(code, format string, args ...any) Warning {
	return Warning{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Outcome is what a training method that ends by itself says about its result.
type Outcome struct {
	// Cut is the round in which the method was asked to finish early, or 0. As run.cut.round it repeats the result.
	Cut Round `json:",omitempty"`
	// NotConverged is the message of the warning not_converged, or "".
	NotConverged string `json:",omitempty"`
}
