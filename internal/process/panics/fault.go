package panics

import (
	"errors"
	"sync"
	"unsafe"
)

// An access to a mapped file faults if the system cannot read the page, or has no room on the disk for a changed one.
// Go then ends the process, unless the goroutine has asked for a panic instead, as Catch does. Such a panic is no bug,
// so its value is replaced by an error that names the cause.

// Fault is the value of a panic from an access to memory that was given to Watch.
type Fault struct{ error }

// Unwrap returns the cause that was given to Watch.
func (f Fault) Unwrap() error { return f.error }

// mapping is a range of addresses, with the explanation of a fault in it.
type mapping struct {
	begin, end uintptr
	cause      error
}

// watched is the set of all *mapping.
var watched sync.Map

// Watch has faults in some mapped memory explained by cause, until forget is called.
func Watch(memory []byte, cause error) (forget func()) {
	begin := uintptr(unsafe.Pointer(unsafe.SliceData(memory)))
	m := &mapping{begin: begin, end: begin + uintptr(len(memory)), cause: cause}
	watched.Store(m, true)
	return func() { watched.Delete(m) }
}

// explained returns a Fault in place of the runtime's value for a fault in watched memory, and else the value itself.
func explained(value any) any {
	fault, ok := value.(interface{ Addr() uintptr })
	if !ok {
		return value
	}
	for key := range watched.Range {
		if m := key.(*mapping); m.begin <= fault.Addr() && fault.Addr() < m.end {
			return Fault{m.cause}
		}
	}
	return value
}

// Fault returns the error of a fault in watched memory, and nil for any other panic.
func (p *Panic) Fault() error {
	if err, ok := p.Value.(error); ok && errors.As(err, new(Fault)) {
		return err
	}
	return nil
}

// CatchFault returns the result of f, or the error of a fault in watched memory. Other panics continue. It is for code
// that may run outside of a group of this package.
func CatchFault(f func() error) (err error) {
	p := Catch(func() { err = f() })
	if p == nil {
		return err
	}
	if err = p.Fault(); err == nil {
		panic(p)
	}
	return err
}
