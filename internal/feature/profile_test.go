package feature

import "testing"

func TestUsualMissing(t *testing.T) {
	for i, text := range usualMissing {
		if spelledMissing([]byte(text)) != i {
			t.Errorf("%q is not found", text)
		}
	}
	for _, name := range []string{"Namibia", "Ned", "0", "-5", "n", "N", "NULLS"} {
		if spelledMissing([]byte(name)) >= 0 {
			t.Errorf("%s stands for no value", name)
		}
	}
}
