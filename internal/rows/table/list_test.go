package table

import "testing"

func TestBasketsAreNoVectors(t *testing.T) {
	for want, all := range map[bool][]ListLengths{
		true:  {{1: 50}, {384: 2999, 100: 1}, {8: 999, 7: 1}, {384: 970, 1: 10, 2: 20}, {384: 600, 768: 400}},
		false: {{3: 2, 2: 1}, {3: 1, 6: 1}, {1: 970, 2: 25, 3: 5}, {1: 9999, 2: 1}, {3: 970, 4: 30}, {5: 700, 1: 300}},
	} {
		for _, lengths := range all {
			if _, even := lengths.Usual(); even != want {
				t.Errorf("%v: even is %v", lengths, even)
			}
		}
	}
}
