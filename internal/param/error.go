package param

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
)

// ErrorKind tells the receiver of an error what it can do about it. Package rpc sends it with the error, as
// a gRPC code and in the error details.
type ErrorKind int

const (
	// Unknown is the kind of an error that carries none.
	Unknown ErrorKind = iota
	// Retryable errors go away by themselves: the same call may succeed later.
	Retryable
	// Stale errors reject a message of an older term, round or incarnation: the
	// sender no longer holds what it acts on and must stop.
	Stale
	// NotOwner errors say that the addressed node does not hold the job, the
	// range or the role: look up who does.
	NotOwner
	// Invalid errors blame the input (a job file, a data row, a malformed
	// message): the same call will always fail.
	Invalid
	// Corrupt errors report data that was damaged after it was written.
	Corrupt
	// Diverged errors report NaN or Inf in a contribution.
	Diverged
	// Full errors say that a limit is reached: the same call may succeed when capacity is freed.
	Full
	// Unauthenticated errors reject a caller without a valid token.
	Unauthenticated
	// Denied errors reject an authenticated caller who lacks a permission.
	Denied
)

var kindNames = [...]string{"unknown", "retryable", "stale", "not owner", "invalid", "corrupt", "diverged", "full", "stranger", "denied"}

// String returns the name of the kind.
func (k ErrorKind) String() string {
	if k < 0 || int(k) >= len(kindNames) {
		return fmt.Sprintf("kind %d", int(k))
	}
	return kindNames[k]
}

// Error is an error with a Kind. Its text is the message alone.
type Error struct {
	Kind ErrorKind
	Err  error
	// System says that IsSystemFault held on the node that has sent the error, of which only the text has arrived.
	System bool
	// Shortage is set if the error says that a job is out of memory.
	Shortage *Shortage
}

// Shortage says where a job has lacked memory.
type Shortage struct {
	Node NodeID
	// Rivals are the jobs without which it might have fitted. If there are none, the node is too small for it.
	Rivals []JobID
}

// ShortageOf returns the Shortage in err's chain, or nil.
func ShortageOf(err error) *Shortage {
	if e, ok := errors.AsType[*Error](err); ok {
		return cmp.Or(e.Shortage, ShortageOf(e.Err))
	}
	return nil
}

// Error returns the message of the wrapped error, without the kind.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped error.
func (e *Error) Unwrap() error { return e.Err }

// Errorf returns an error of kind k; the format is that of fmt.Errorf.
func Errorf(k ErrorKind, format string, args ...any) error {
	return &Error{Kind: k, Err: fmt.Errorf(format, args...)}
}

// KindOf returns the kind of the outermost Error in err's chain, or Unknown.
func KindOf(err error) ErrorKind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Unknown
}

// IsUnavailable reports whether a call failed because its node is unreachable or is not the right one. The
// call may succeed later or on another node.
func IsUnavailable(err error) bool {
	kind := KindOf(err)
	return kind == Retryable || kind == NotOwner
}

// systemErrors are the errors of the operating system that another machine, or a later attempt, may not have.
var systemErrors = []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EIO, syscall.ENOSPC,
	syscall.EDQUOT, syscall.EFBIG, syscall.ENOENT, syscall.EACCES, syscall.ESTALE}

// IsSystemFault reports whether an error of the operating system, such as a full disk, has caused err. The kind does
// not tell, since any input that cannot be read is Invalid.
func IsSystemFault(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok && (e.System || IsSystemFault(e.Err)) {
		return true
	}
	return slices.ContainsFunc(systemErrors, func(e syscall.Errno) bool { return errors.Is(err, e) })
}

// WithoutPath returns the cause of a file system error, without its operation and path. It is for messages that name
// the file themselves, or that concern a temporary file whose name means nothing to the user.
func WithoutPath(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return e.Err
	}
	return err
}
