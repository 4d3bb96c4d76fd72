package offline

import (
	"context"
	"testing"

	"parley/internal/process/panics"
)

func TestInOrderPassesPanicsOn(t *testing.T) {
	work := func(context.Context, int) (int, error) { panic("injected") }
	p := panics.Catch(func() { _ = InOrder(t.Context(), 100, work, func(int) error { return nil }) })
	if p == nil || p.Value != "injected" {
		t.Errorf("the caller gets %v", p)
	}
}
