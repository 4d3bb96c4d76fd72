// Package exit classifies errors by the exit code with which the command line reports them. It never ends the process.
package exit

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"parley/internal/diagnostics/require"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node"
	"parley/node/client"
)

// Exit codes.
const (
	Done        = 0
	Failed      = 1   // the job failed
	Usage       = 2   // invalid usage, job file or data, detected before training
	Unreachable = 3   // the cluster does not respond
	Unmet       = 4   // a model fails --require or run.publish.require
	Interrupted = 130 // stopped by a signal
)

// Error is an error with an exit code.
type Error struct {
	code int
	err  error
}

// Error returns the message, without the code.
func (e *Error) Error() string { return e.err.Error() }

// Unwrap returns the error that has been given the code.
func (e *Error) Unwrap() error { return e.err }

// With gives an error an exit code. It returns nil for nil.
func With(code int, err error) error {
	if err == nil {
		return nil
	}
	return &Error{code: code, err: err}
}

// Usagef formats an error with the exit code Usage.
func Usagef(format string, args ...any) error {
	return With(Usage, fmt.Errorf(format, args...))
}

// Failuref formats an error with the exit code Failed.
func Failuref(format string, args ...any) error { return With(Failed, fmt.Errorf(format, args...)) }

// Code maps an error to an exit code.
func Code(err error) int {
	var e *Error
	switch {
	case err == nil:
		return Done
	// Authentication failed, whatever error wraps it.
	case param.KindOf(err) == param.Unauthenticated, param.KindOf(err) == param.Denied:
		return Usage
	case errors.As(err, &e):
		return e.code
	case errors.Is(err, require.ErrUnmet):
		return Unmet
	case errors.Is(err, client.ErrUnreachable):
		return Unreachable
	case errors.Is(err, context.Canceled):
		return Interrupted
	case param.KindOf(err) == param.Invalid, errors.Is(err, rpc.ErrInUse), errors.Is(err, node.ErrRefused),
		errors.Is(err, node.ErrGossipInUse):
		return Usage
	}
	return Failed
}

// OrInterrupted hides an error that the cancellation of ctx has caused, unless the error has an exit code of its own.
func OrInterrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil && !errors.As(err, new(*Error)) {
		return With(Interrupted, errors.New("interrupted"))
	}
	return err
}

// rewordedError is an error with a replaced message.
type rewordedError struct {
	error
	text string
}

func (r *rewordedError) Error() string { return r.text }

func (r *rewordedError) Unwrap() error { return r.error }

// Reword returns an error with the same exit code, in whose message a text is replaced.
func Reword(err error, old, replacement string) error {
	return &rewordedError{err, strings.ReplaceAll(err.Error(), old, replacement)}
}
