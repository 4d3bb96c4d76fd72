package store

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// AddressOf returns an address without its possible secrets: the user, the password and the query
// string. An @ after a question mark may or may not end a password, so only the scheme of such an
// address is kept.
func AddressOf(url job.Location) string {
	scheme, rest, _ := strings.Cut(url.Full(), "://")
	rest, query, _ := strings.Cut(rest, "?")
	if strings.Contains(query, "@") {
		return scheme + "://…"
	}
	return scheme + "://" + rest[strings.LastIndexByte(rest, '@')+1:]
}

var (
	errClosed = errors.New("the server closed it")
	errSilent = errors.New("timed out")
)

// CauseOf returns the underlying cause of a failed or broken connection, such as the operating system's error, for a
// short message.
func CauseOf(err error) error {
	var system syscall.Errno
	var name *net.DNSError
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errClosed
	case errors.Is(err, context.DeadlineExceeded):
		return errSilent
	case errors.As(err, &system):
		return system
	case errors.As(err, &name):
		return name
	}
	return err
}

// Choose returns the positions of the wanted names among those of the columns, all if wanted is
// nil. key is the key of a job that asks for them, for the message on a name that is not there.
func Choose(address, key string, columns, wanted []string) (chosen []int, err error) {
	at := make(map[string]int, len(columns))
	for i, name := range columns {
		at[name] = i
	}
	if wanted == nil {
		wanted = columns
	}
	for _, name := range wanted {
		i, ok := at[name]
		if !ok {
			return nil, param.Errorf(param.Invalid, "%s: %s: there is no column %s; the columns are %s", address, key, table.Quote(name), List(columns))
		}
		chosen = append(chosen, i)
	}
	return chosen, nil
}

// List writes names for a message, the first ones if there are many.
func List(names []string) string {
	const most = 50
	switch {
	case len(names) == 0:
		return "none"
	case len(names) > most:
		return strings.Join(names[:most], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}
