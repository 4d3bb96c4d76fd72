//go:build !linux

package duplex

import (
	"io"
	"net"
)

func newSocketReader(conn net.Conn) io.Reader { return conn }
