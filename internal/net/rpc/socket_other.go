//go:build !linux

package rpc

import (
	"net"
	"time"
)

func socketSilence(net.Conn) (silence time.Duration, ok bool) { return 0, false }

func limitUnsent(net.Conn) {}
