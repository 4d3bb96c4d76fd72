package rpc

// This file interprets the errors of calls that an HTTP/2 proxy has ended. grpc-go gives most of them the codes
// Unknown and Internal, which say nothing about whether to retry, and has the cause only in its text.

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
	text := st.Message()
	httpStatus, _ := strings.CutPrefix(text, "unexpected HTTP status code received from server: ")
	httpStatus, _, _ = strings.Cut(httpStatus, " ")
	switch {
	case httpStatus == "413":
		return &param.Error{Kind: param.Invalid, Err: ErrProxyLimit}
	case httpStatus == "502" || httpStatus == "503" || httpStatus == "504": // the text goes on with a page of HTML
		return unavailable("a proxy in front of the node gets no response from it (HTTP status " + httpStatus + ")")
	case httpStatus == "408":
		return unavailable("a proxy in front of the node has ended an idle call (HTTP status 408)")
	case st.Code() != codes.Internal:
		return nil
	case strings.HasPrefix(text, "stream terminated by RST_STREAM"),
		strings.HasPrefix(text, "server closed the stream without sending trailers"):
		// Once the response has begun, a proxy has no other way to end a call, whether it has lost the node or has
		// reached a limit.
		return unavailable("the node or a proxy in front of it broke off the call (" + text + "): if that recurs, " +
			"check the proxy's limits on time and size, such as grpc_read_timeout and client_max_body_size in nginx")
	}
	return nil
}

// unavailable returns an error like that of a broken connection.
func unavailable(text string) error {
	return &param.Error{Kind: param.Retryable, Err: &callError{status.New(codes.Unavailable, text)}}
}
