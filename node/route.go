package node

import (
	"context"
	"net"
)

// AddressToward returns the IP address from which this machine would reach a host. It sends nothing to that host.
func AddressToward(ctx context.Context, host string) (string, error) {
	dialer := net.Dialer{Timeout: lookupTimeout}
	// IPv4 comes first, because a name may also have IPv6 addresses that are valid only on one link.
	conn, err := dialer.DialContext(ctx, "udp4", net.JoinHostPort(host, "9"))
	if err != nil {
		var other error
		if conn, other = dialer.DialContext(ctx, "udp6", net.JoinHostPort(host, "9")); other != nil {
			return "", err
		}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.String(), nil
}
