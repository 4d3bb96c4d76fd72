package predict

// Classify turns the probabilities or margins of a binary classifier into classes: the positive one above the threshold.
// Numbers stay as they are.
func (s *Scores) Classify(threshold float64) {
	s.output, s.Classes = Class, s.Classes[:0]
	for _, x := range s.Numbers {
		class := 0
		if float64(x) > threshold {
			class = 1
		}
		s.Classes = append(s.Classes, class)
	}
}

// AddBinaryProbabilities sets the probabilities of both classes from that of the positive one.
func (s *Scores) AddBinaryProbabilities() {
	for _, p := range s.Numbers {
		s.Probabilities = append(s.Probabilities, 1-p, p)
	}
}
