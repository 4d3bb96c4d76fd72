package rpc

// This file interprets the errors of calls that an HTTP/2 proxy has ended. grpc-go gives these the codes Unknown and
// Internal, which say nothing about whether to retry, and has the cause only in its text.

import (
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/param"
)

// ErrProxyLimit is the cause of a call that a proxy has rejected for its size. Its kind is Invalid.
var ErrProxyLimit = errors.New("a proxy in front of the node limits the size of requests (HTTP status 413): " +
	"remove the limit, in nginx with client_max_body_size 0")

// proxyError returns the error for a status without Parley's details, or nil if that is not from a proxy.
func proxyError(st *status.Status) error {
	if st.Code() != codes.Unknown && st.Code() != codes.Internal {
		return nil
	}
	const httpStatus = "unexpected HTTP status code received from server: "
	text := st.Message()
	switch {
	case strings.HasPrefix(text, httpStatus+"413"):
		return &param.Error{Kind: param.Invalid, Err: ErrProxyLimit}
	case strings.HasPrefix(text, httpStatus+"408"), // the call was idle for too long
		strings.HasPrefix(text, "stream terminated by RST_STREAM"),
		strings.HasPrefix(text, "server closed the stream without sending trailers"):
		// A proxy ends a call like this when it loses the node. Without the proxy, the connection would have broken.
		broken := status.New(codes.Unavailable, "the node or a proxy in front of it broke off the call: "+text)
		return &param.Error{Kind: param.Retryable, Err: &callError{broken}}
	}
	return nil
}
