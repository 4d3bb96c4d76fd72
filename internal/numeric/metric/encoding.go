package metric

import "encoding/json"

// Pack prepares a summary for encoding by moving LabelSum and Covered into Counted. Messages and checkpoints have only
// that one field for both, since no Kind uses both.
func (s *Summary) Pack() {
	s.Counted = s.LabelSum + s.Covered
	s.LabelSum, s.Covered = 0, 0
}

// Unpack is the inverse of Pack.
func (s *Summary) Unpack() {
	if s.Kind == Quantiles {
		s.Covered = s.Counted
	} else {
		s.LabelSum = s.Counted
	}
	s.Counted = 0
}

// packed is a Summary without its JSON methods.
type packed Summary

// MarshalJSON encodes the packed summary.
func (s Summary) MarshalJSON() ([]byte, error) {
	s.Pack()
	return json.Marshal(packed(s))
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (s *Summary) UnmarshalJSON(text []byte) error {
	defer s.Unpack()
	return json.Unmarshal(text, (*packed)(s))
}
