package linalg

// FirstAtLeast returns the index of the first score that is at least floor, or len(scores) if there is none.
func FirstAtLeast(scores []float32, floor float32) (i int) {
	for ; i+8 <= len(scores); i += 8 {
		s := scores[i : i+8 : i+8]
		if !(s[0] < floor && s[1] < floor && s[2] < floor && s[3] < floor &&
			s[4] < floor && s[5] < floor && s[6] < floor && s[7] < floor) {
			break
		}
	}
	for i < len(scores) && scores[i] < floor {
		i++
	}
	return i
}
