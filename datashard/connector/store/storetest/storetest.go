// Package storetest provides the helpers that the tests of all database readers share.
package storetest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/datashard/connector/store"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// Rows returns all rows of a table as texts, in the order of its parts, which it reads at once.
// Cells have "|" between them, and one without a value is "-".
func Rows(t testing.TB, x store.Table) []string {
	t.Helper()
	parts := make([][]string, x.Parts())
	var group sync.WaitGroup
	for i := range parts {
		group.Go(func() {
			if err := x.Read(t.Context(), i, func(b *table.Batch) error {
				for row := range b.Rows {
					parts[i] = append(parts[i], Row(b, row))
				}
				return nil
			}); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	return slices.Concat(parts...)
}

// Row returns a row of a batch as Rows does.
func Row(b *table.Batch, row int) string {
	var cells []string
	for i := range b.Columns {
		switch c := &b.Columns[i]; {
		case c.IsMissing(row):
			cells = append(cells, "-")
		case c.Kind == table.Number:
			cells = append(cells, fmt.Sprint(c.Numbers[row]))
		case c.Kind == table.Time:
			cells = append(cells, fmt.Sprint(c.Times[row]))
		default:
			cells = append(cells, string(c.Cell(row)))
		}
	}
	return strings.Join(cells, "|")
}

// Types returns the names of a table's columns with their types.
func Types(x store.Table) (all []string) {
	for _, f := range x.Schema().Fields {
		all = append(all, strings.TrimSpace(f.Name+" "+f.Type))
	}
	return all
}

// Opener is the Open function of a store's package.
type Opener func(ctx context.Context, r store.Request) (store.Table, error)

// Open opens a table, until the test ends.
func (open Opener) Open(t testing.TB, r store.Request) store.Table {
	t.Helper()
	x, err := open(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	return x
}

// Fails checks that each request fails with an Invalid error when its table is opened or read. The map's keys are the
// expected beginnings of the messages, after the address. Requests without a URL use address.
func (open Opener) Fails(t *testing.T, address string, requests map[string]store.Request) {
	t.Helper()
	for want, r := range requests {
		r.URL = cmp.Or(r.URL, job.Location(address))
		x, err := open(t.Context(), r)
		if err == nil {
			err = x.Read(t.Context(), 0, func(*table.Batch) error { return nil })
			x.Close()
		}
		if want := store.AddressOf(r.URL) + ": " + want; err == nil || param.KindOf(err) != param.Invalid || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%+v:\n got %v\nwant %s", r, err, want)
		}
	}
}

// UnusedAddress returns a loopback address at which no server listens.
func UnusedAddress(t testing.TB) string {
	t.Helper()
	l := Listen(t)
	defer l.Close()
	return l.Addr().String()
}

// Listen takes an address for a mock of a server.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Serve has a mock answer the connections to its address until the test ends.
func Serve(t testing.TB, l net.Listener, serve func(net.Conn)) {
	var group sync.WaitGroup
	group.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			group.Go(func() { defer c.Close(); serve(c) })
		}
	})
	t.Cleanup(func() { l.Close(); group.Wait() })
}

// Breaks reads a table from a real server through a proxy that drops the connection after 2 MiB. It checks that the
// error reports a lost connection, and is not Invalid. SERVER in the request's URL is replaced by the proxy's address.
func (open Opener) Breaks(t *testing.T, server string, r store.Request) {
	t.Helper()
	const most = 2 << 20
	l := Listen(t)
	Serve(t, l, func(c net.Conn) {
		to, err := net.Dial("tcp", server)
		if err != nil {
			t.Error(err)
			return
		}
		defer to.Close()
		go func() { io.Copy(to, c); to.Close() }()
		io.CopyN(c, to, most)
	})
	r.URL = job.Location(strings.Replace(r.URL.Full(), "SERVER", l.Addr().String(), 1))
	err := open.Open(t, r).Read(t.Context(), 0, func(*table.Batch) error { return nil })
	if want := store.AddressOf(r.URL) + ": "; err == nil || param.KindOf(err) == param.Invalid || !strings.HasPrefix(err.Error(), want) || !strings.HasSuffix(err.Error(), "the connection was lost: the server closed it") {
		t.Errorf("got %v", err)
	}
}
