package job

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"sync/atomic"

	"parley/internal/param"
	"parley/internal/process/panics"
)

// Canonical returns the job as JSON: every key, in a fixed order, so equal jobs
// have equal bytes. The job must be valid.
func (j *Job) Canonical() []byte {
	return panics.Must(json.Marshal(j)) // Validate rejects NaN and Inf
}

var errTooLarge = param.Errorf(param.Invalid, "decode job: larger than 1 MiB")

// WithoutEarlier returns the job without Data.Earlier and the pins of its sources, which are long and only needed to
// run it.
func (j *Job) WithoutEarlier() *Job {
	short := *j
	short.Data.Earlier = ""
	short.Data.Train.Pin = ""
	if j.Data.Test != nil {
		short.Data.Test = new(*j.Data.Test)
		short.Data.Test.Pin = ""
	}
	return &short
}

// lastValid is the hash of the last text that Decode has accepted. Most orders of a job carry the same text, and the
// checks take longer than decoding it.
var lastValid atomic.Pointer[[sha256.Size]byte]

// Decode returns the job that Canonical encoded as b. It accepts nothing else:
// other keys, missing keys, other orders and invalid jobs are errors of kind
// param.Invalid.
func Decode(b []byte) (*Job, error) {
	if len(b) > maxBytes+MaxEarlier {
		return nil, errTooLarge
	}
	j := new(Job)
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(j); err != nil {
		return nil, param.Errorf(param.Invalid, "decode job: %w", err)
	}
	if len(b)-len(j.Data.Earlier) > maxBytes {
		return nil, errTooLarge
	}
	hash := sha256.Sum256(b)
	if last := lastValid.Load(); last != nil && *last == hash {
		return j, nil
	}
	if err := j.Validate(); err != nil {
		return nil, err
	}
	if !bytes.Equal(j.Canonical(), b) {
		return nil, param.Errorf(param.Invalid, "decode job: not in canonical form; the sender runs a different version of Parley, or is not Parley")
	}
	lastValid.Store(&hash)
	return j, nil
}
