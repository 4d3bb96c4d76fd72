package gpu

import (
	"errors"
	"slices"
	"testing"
)

func TestVisibleFollowsTheVariable(t *testing.T) {
	for list, want := range map[string][]string{
		"":             nil,
		"-1":           nil,
		"NoDevFiles":   nil,
		"2, 0":         {"2", "0"},
		"1,-1,3":       {"1"},
		"GPU-8a,MIG-b": {"GPU-8a", "MIG-b"},
	} {
		t.Setenv(Variable, list)
		if got := Visible(); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
}

func TestTakePrefersAFreeGPU(t *testing.T) {
	t.Setenv(Variable, "3,5")
	take := func(want string) func() {
		t.Helper()
		name, release, err := Take()
		if name != want || err != nil {
			t.Fatalf("got %q, %v, want %q", name, err, want)
		}
		return release
	}
	first, second, third := take("3"), take("5"), take("3")
	second()
	take("5")()
	first()
	if Taken() != 1 {
		t.Errorf("%d GPUs are taken, want 1", Taken())
	}
	third()
	t.Setenv(Variable, "")
	if _, _, err := Take(); !errors.Is(err, ErrNone) {
		t.Errorf("without a GPU, got %v", err)
	}
}
