package rpc

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// IsLoopback reports whether addr ("host:port" or "host") is reachable only from this machine: 127.0.0.0/8, ::1 or
// localhost. It returns false for an empty host, which means all interfaces, and for other names, which it does not
// resolve.
func IsLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = strings.Trim(addr, "[]")
	}
	if strings.EqualFold(strings.TrimSuffix(host, "."), "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// CheckBind rejects a non-loopback address, unless insecure is set because the user has accepted the risk.
func CheckBind(addr string, insecure bool) error {
	if insecure || IsLoopback(addr) {
		return nil
	}
	return fmt.Errorf("listening on %s would open this node to the network without encryption or authentication: "+
		"whoever can reach it could read and change models, run jobs and read the files that jobs can read. "+
		"Bind to 127.0.0.1, or pass --insecure if everyone on that network may do all of this", addr)
}
