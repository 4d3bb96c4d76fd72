package ps

// ResultState is a State whose method finds more than parameters, such as their covariance.
type ResultState interface {
	State
	// Result returns a copy of that, as words (linalg.AppendWords).
	Result() []float32
}

// Result returns that of a ResultState, and nil for other ranges.
func (r *Range) Result() []float32 {
	if s, ok := stateOf(r.parameters).(ResultState); ok {
		return s.Result()
	}
	return nil
}
