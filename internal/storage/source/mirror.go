package source

import (
	"errors"

	"parley/internal/param"
)

// errRetagged marks errors that say that an object has another ETag than when it was listed.
var errRetagged = errors.New("another ETag")

// retagged is like changed, but the error also matches errRetagged.
func retagged(name, was, is string) error {
	return &param.Error{Kind: param.Corrupt, Err: &etagChangedError{changed(name, was, is)}}
}

type etagChangedError struct{ error }

func (m *etagChangedError) Is(target error) bool { return target == errRetagged }
func (m *etagChangedError) Unwrap() error        { return m.error }

// mirrorTries is how many times whyChanged requests the ETag before it accepts that the object has changed. If two
// mirrors answer at random, the chance that all responses come from the same one is 1/16.
const mirrorTries = 5

// whyChanged replaces an ETag mismatch by a better error if its cause is mirrors that give one file different ETags.
func (s *rangeReader) whyChanged(err error) error {
	if !errors.Is(err, errRetagged) || s.object.Tag == "" {
		return err
	}
	before := ""
	for range mirrorTries {
		a, failed := s.store.get(s.ctx, s.at, "", 0, 1)
		if failed != nil {
			return err
		}
		a.body.Close()
		if a.total != s.object.Size {
			return err
		}
		if a.tag == s.object.Tag || before != "" && a.tag != before {
			return param.Errorf(param.Invalid, "%s: the server returns a different ETag for the same file from request to request, as mirrors behind one host name do, so changes cannot be detected: name one of these servers, or download the file", s.at.name)
		}
		before = a.tag
	}
	return err
}
