// Package panics carries a panic from the goroutine in which it happens to the owner of the work, so that a node can fail
// one job and keep running. Code that runs for a job starts its goroutines with WaitGroup or Group, whose Wait continues
// a panic in the waiting goroutine. The owner ends that chain with Catch or WaitGroup.OnPanic. Without an owner, the
// process crashes as usual.
//
// The groups are safe for concurrent use.
package panics

import (
	"cmp"
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Panic is a recovered panic.
type Panic struct {
	Value any
	Stack string // of the goroutine in which it began
}

// String is what the runtime prints if nobody catches the panic again.
func (p *Panic) String() string { return fmt.Sprintf("%v\n\n%s", p.Value, p.Stack) }

// Must returns the result of a call that only a bug can make fail, such as encoding plain values as JSON.
func Must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// From converts the result of recover. It returns nil for nil.
func From(value any) *Panic {
	p, continued := value.(*Panic)
	if continued || value == nil {
		return p
	}
	return &Panic{Value: explained(value), Stack: string(debug.Stack())}
}

// Catch calls f and returns its panic, or nil. A fault in mapped memory is a panic too.
func Catch(f func()) (p *Panic) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { p = From(recover()) }()
	f()
	return nil
}

// WaitGroup is a sync.WaitGroup that recovers the panics of its goroutines.
type WaitGroup struct {
	sync.WaitGroup
	// OnPanic gets each panic at once. If it is nil, Wait continues the first one.
	OnPanic func(*Panic)
	first   atomic.Pointer[Panic]
}

// Go calls f in a new goroutine.
func (g *WaitGroup) Go(f func()) {
	g.WaitGroup.Go(func() {
		_ = g.Do(func() error {
			f()
			return nil
		})
	})
}

// Do calls f in the caller's goroutine. A panic is handled like that of any goroutine of the group, and is also
// returned as an error, so that whoever waits for the result of f learns of it.
func (g *WaitGroup) Do(f func() error) (err error) {
	p := Catch(func() { err = f() })
	switch {
	case p == nil:
		return err
	case g.OnPanic != nil:
		g.OnPanic(p)
	default:
		g.first.CompareAndSwap(nil, p)
	}
	return cmp.Or(p.Fault(), fmt.Errorf("panic: %v", p.Value))
}

// Wait waits for all goroutines, and then continues a panic that OnPanic did not get.
func (g *WaitGroup) Wait() {
	g.WaitGroup.Wait()
	p := g.first.Load()
	if p != nil {
		panic(p)
	}
}

// Group is an errgroup.Group whose Wait continues the first panic of its goroutines.
type Group struct {
	*errgroup.Group
	caught WaitGroup
}

// NewGroup returns a group without a context.
func NewGroup() *Group { return &Group{Group: new(errgroup.Group)} }

// WithContext returns a group, and a context that ends with its first error or panic, or with Wait.
func WithContext(ctx context.Context) (*Group, context.Context) {
	group, ctx := errgroup.WithContext(ctx)
	return &Group{Group: group}, ctx
}

// Go calls f in a new goroutine.
func (g *Group) Go(f func() error) {
	g.Group.Go(func() error { return g.caught.Do(f) })
}

// Wait waits for all goroutines and returns the first error.
func (g *Group) Wait() error {
	defer g.caught.Wait()
	return g.Group.Wait()
}

// Once is a sync.Once that repeats the panic of its function for every caller. With sync.Once, later callers would go on
// with a half-built result.
type Once struct {
	once   sync.Once
	failed *Panic
}

// Do calls f, unless Do has been called before.
func (o *Once) Do(f func()) {
	o.once.Do(func() { o.failed = Catch(f) })
	if o.failed != nil {
		panic(o.failed)
	}
}
