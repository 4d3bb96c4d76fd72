package rpc

import (
	"context"
	"errors"
	"io"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

var (
	// ErrInUse says that the address to listen on is taken. The text names it.
	ErrInUse = errors.New("address already in use")
	// ErrKilled is what Server.Run returns after Server.Kill.
	ErrKilled = errors.New("server killed")
)

// domain is the ErrorInfo domain that distinguishes Parley's error details from those of other software.
const domain = "parley"

// kinds gives each kind its gRPC code, for tools and proxies that know nothing
// of kinds, and the name under which it travels in the details.
var kinds = map[param.ErrorKind]struct {
	code   codes.Code
	reason string
}{
	param.Unknown:         {codes.Unknown, "UNKNOWN"},
	param.Retryable:       {codes.Unavailable, "RETRYABLE"},
	param.Stale:           {codes.FailedPrecondition, "STALE"},
	param.NotOwner:        {codes.NotFound, "NOT_OWNER"},
	param.Invalid:         {codes.InvalidArgument, "INVALID"},
	param.Corrupt:         {codes.DataLoss, "CORRUPT"},
	param.Diverged:        {codes.OutOfRange, "DIVERGED"},
	param.Full:            {codes.ResourceExhausted, "FULL"},
	param.Unauthenticated: {codes.Unauthenticated, "STRANGER"},
	param.Denied:          {codes.PermissionDenied, "DENIED"},
}

// byCode gives the kinds of errors that come without details: from gRPC itself
// or from something between the peers.
var byCode = map[codes.Code]param.ErrorKind{
	codes.Unavailable:      param.Retryable,
	codes.DeadlineExceeded: param.Retryable,
	codes.Aborted:          param.Retryable,
	codes.InvalidArgument:  param.Invalid,
	codes.Unimplemented:    param.Invalid, // a node without the role, or no Parley at all
	// grpc-go uses this code for a message larger than MaxMessage, so a retry would not help.
	codes.ResourceExhausted: param.Invalid,
	codes.PermissionDenied:  param.Denied,
	codes.Unauthenticated:   param.Unauthenticated,
	codes.DataLoss:          param.Corrupt,
}

// Error converts a handler's error to a gRPC status that has err's text and, in its details, err's kind. An error that
// has a status but no kind keeps its status, and context errors get their standard codes. It returns nil for nil. This
// package's servers apply it to every error that a handler returns.
func Error(err error) error {
	var kinded *param.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &kinded):
		return withKind(kinded.Kind, err)
	case errors.Is(err, context.Canceled):
		return status.Error(codes.Canceled, err.Error())
	case errors.Is(err, context.DeadlineExceeded):
		return status.Error(codes.DeadlineExceeded, err.Error())
	}
	if _, ok := status.FromError(err); ok {
		return err
	}
	return withKind(param.Unknown, err)
}

func withKind(k param.ErrorKind, cause error) error {
	w, ok := kinds[k]
	if !ok {
		w = kinds[param.Unknown]
	}
	info := &errdetails.ErrorInfo{Domain: domain, Reason: w.reason, Metadata: map[string]string{}}
	if param.IsSystemFault(cause) {
		info.Metadata["system"] = "true"
	}
	if shortage := parleyv1.EncodeShortage(cause); shortage != "" {
		info.Metadata["shortage"] = shortage
	}
	st, err := status.New(w.code, cause.Error()).WithDetails(info)
	if err != nil { // cannot be: the details marshal and the code is not OK
		return status.Error(w.code, cause.Error())
	}
	return st.Err()
}

// FromError turns the error of a call into a *param.Error with the kind and the
// text that the peer gave. Without a kind from the peer, Unavailable,
// DeadlineExceeded and Aborted become Retryable. status.Code still works on the
// result, and errors.Is tells context.Canceled and context.DeadlineExceeded.
// nil and io.EOF (the regular end of a stream) stay as they are. Connections of
// this package apply it to every call.
func FromError(err error) error {
	if err == nil || err == io.EOF { // grpc never wraps it
		return err
	}
	if _, ok := errors.AsType[*param.Error](err); ok {
		return err
	}
	st := status.Convert(err)
	if _, ok := status.FromError(err); !ok {
		st = status.FromContextError(err)
	}
	return errorOf(st)
}

// errorOf converts a status. It reads the kind from the details, or guesses it from the code.
func errorOf(st *status.Status) error {
	for _, d := range st.Details() {
		info, ok := d.(*errdetails.ErrorInfo)
		if !ok || info.Domain != domain {
			continue
		}
		for k, w := range kinds {
			if w.reason == info.Reason {
				return &param.Error{Kind: k, Err: &callError{st}, System: info.Metadata["system"] != "",
					Shortage: parleyv1.DecodeShortage(info.Metadata["shortage"])}
			}
		}
	}
	if err := proxyError(st); err != nil {
		return err
	}
	return &param.Error{Kind: byCode[st.Code()], Err: &callError{st}}
}

// callError is the error below the param.Error that FromError returns. Its text
// is the message alone.
type callError struct{ st *status.Status }

func (e *callError) Error() string              { return e.st.Message() }
func (e *callError) GRPCStatus() *status.Status { return e.st }

// Is matches the context errors, which gRPC replaces by status codes.
func (e *callError) Is(target error) bool {
	switch target {
	case context.Canceled:
		return e.st.Code() == codes.Canceled
	case context.DeadlineExceeded:
		return e.st.Code() == codes.DeadlineExceeded
	}
	return false
}
