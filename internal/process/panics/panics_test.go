package panics

import (
	"strings"
	"testing"
)

func origin() { panic("cause") }

// TestNestedGroups: a panic cancels its siblings, and reaches the owner with its first stack.
func TestNestedGroups(t *testing.T) {
	var got *Panic
	owner := WaitGroup{OnPanic: func(p *Panic) { got = p }}
	owner.Go(func() {
		group, ctx := WithContext(t.Context())
		group.Go(func() error {
			<-ctx.Done()
			return nil
		})
		group.Go(func() error {
			var inner WaitGroup
			inner.Go(origin)
			inner.Wait()
			return nil
		})
		t.Errorf("Wait returns %v", group.Wait())
	})
	owner.Wait()
	if got == nil || got.Value != "cause" || !strings.Contains(got.Stack, "panics.origin") {
		t.Errorf("the owner gets %v", got)
	}
}

func TestOnceRepeatsThePanic(t *testing.T) {
	var once Once
	for _, f := range []func(){origin, func() { t.Error("a second call") }} {
		if p := Catch(func() { once.Do(f) }); p == nil || p.Value != "cause" {
			t.Errorf("the panic is %v", p)
		}
	}
}
