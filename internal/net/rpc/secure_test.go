package rpc

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// TestStrangers: whoever is no member of a cluster with TLS is soon rid of, also when it says
// nothing, or too much.
func TestStrangers(t *testing.T) {
	t.Parallel()
	v := serve(t, TCP{Security: identity()}, "127.0.0.1:0", &testService{unary: echoUnary})
	joins := func(conn net.Conn) net.Conn {
		return tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"parley-join/1"}})
	}
	same := func(conn net.Conn) net.Conn { return conn }
	for name, c := range map[string]struct {
		on   func(net.Conn) net.Conn
		says []byte
	}{
		"silent":              {same, nil},
		"plain HTTP/2":        {same, []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")},
		"no certificate":      {func(conn net.Conn) net.Conn { return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}) }, []byte("hello")},
		"joins and is silent": {joins, nil},
		"joins with nonsense": {joins, []byte("{]")},
		"joins with too much": {joins, append([]byte(`{"secret":"`), bytes.Repeat([]byte("A"), 1<<20)...)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			raw, err := net.Dial("tcp", v.Addr())
			if err != nil {
				t.Fatal(err)
			}
			defer raw.Close()
			_ = raw.SetDeadline(time.Now().Add(3 * connectTimeout))
			conn := c.on(raw)
			if len(c.says) > 0 {
				_, _ = conn.Write(c.says) // it may be rejected already
			}
			heard, err := io.ReadAll(io.LimitReader(conn, 1<<10))
			if errors.Is(err, os.ErrDeadlineExceeded) || len(heard) > 100 {
				t.Errorf("it heard %q, and then %v", heard, err)
			}
		})
	}
}
