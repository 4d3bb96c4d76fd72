package dial

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

// The causes of a failed lookup or connection, for errors.Is.
var (
	// ErrNoSuchName says that the name servers answer, and do not know the name.
	ErrNoSuchName = errors.New("no such name")
	// ErrNoNameServer says that the name may exist, but that no name server tells.
	ErrNoNameServer = errors.New("no name server answers")
	// ErrNoAnswer says that an address neither accepts nor refuses a connection, as when its machine is off or a
	// firewall drops the packets.
	ErrNoAnswer = errors.New("no answer")

	errPending = errors.New("no name server has answered yet")
)

// LookupError says that a host name has no known address.
type LookupError struct {
	Host string
	Err  error
}

// Error implements error.
func (e *LookupError) Error() string { return "cannot resolve " + e.Host + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *LookupError) Unwrap() error { return e.Err }

// lookupCause reduces the error of a lookup to its cause. It returns nil for nil.
func lookupCause(err error) error {
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case isDNS && dns.IsNotFound:
		return ErrNoSuchName
	case isDNS && dns.IsTimeout, errors.Is(err, context.DeadlineExceeded):
		return ErrNoNameServer
	case isDNS:
		// The text ends with the cause, such as "connection refused". Before it are ports that differ each time.
		cause := dns.Err[strings.LastIndex(dns.Err, ":")+1:]
		return fmt.Errorf("%w (%s)", ErrNoNameServer, strings.TrimSpace(cause))
	}
	return err
}

// ConnectError says that no address of a host accepts a connection.
type ConnectError struct {
	Address string // as given
	Err     error  // the cause at each IP address
}

// Error implements error.
func (e *ConnectError) Error() string { return "cannot connect to " + e.Address + ": " + e.Err.Error() }

// Unwrap returns the cause.
func (e *ConnectError) Unwrap() error { return e.Err }

// connectCause reduces the error of a dial to its cause, such as "connection refused". limit is the time that it had.
func connectCause(err error, limit time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w within %g s", ErrNoAnswer, limit.Round(100*time.Millisecond).Seconds())
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		return call.Err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err
	}
	return err
}

// failuresShown is how many errors Join spells out. A name may stand for hundreds of nodes.
const failuresShown = 3

// Join is errors.Join for a message of one line. It leaves out repeated texts, and abbreviates a long list.
func Join(errs ...error) error {
	var distinct failures
	seen := map[string]bool{}
	for _, err := range errs {
		if err != nil && !seen[err.Error()] {
			seen[err.Error()] = true
			distinct = append(distinct, err)
		}
	}
	switch len(distinct) {
	case 0:
		return nil
	case 1:
		return distinct[0]
	}
	return distinct
}

type failures []error

func (f failures) Unwrap() []error { return f }

func (f failures) Error() string {
	var texts []string
	for _, err := range f[:min(len(f), failuresShown)] {
		texts = append(texts, err.Error())
	}
	if len(f) > failuresShown {
		texts = append(texts, fmt.Sprintf("and %d more", len(f)-failuresShown))
	}
	return strings.Join(texts, "; ")
}
