package predict

import "testing"

func TestSearch(t *testing.T) {
	s := NewSearch([]float64{1, 0}, 2)
	s.Add([]float64{0, 1, 2, 2})
	s.Add([]float64{0, 0, 5, 0, 3, 0})
	got := s.Found()
	if len(got) != 2 || got[0] != (Neighbour{4, 1}) || got[1] != (Neighbour{5, 1}) {
		t.Errorf("%v", got)
	}
}
