//go:build !linux

package rpc

import (
	"net"
	"time"
)

func socketArrivals(net.Conn) (bytes uint64, last time.Time) { return 0, time.Time{} }

func limitUnsent(net.Conn) {}
