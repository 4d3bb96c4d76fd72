package dial

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The record types and response codes of DNS (RFC 1035 and RFC 3596).
const (
	typeA         = 1
	typeAAAA      = 28
	serverFailure = 2
	nameError     = 3
)

// serveNames runs a name server on loopback, and returns a Resolver that asks it. zone has the addresses of each name,
// separated by spaces. The server fails for a name without any.
func serveNames(t *testing.T, zone map[string]string) *Resolver {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	t.Cleanup(func() { server.Close() })
	serving.Go(func() {
		for {
			query := make([]byte, 512)
			_, client, err := server.ReadFrom(query)
			if err != nil {
				return
			}
			_, _ = server.WriteTo(answer(query, zone), client)
		}
	})
	address := server.LocalAddr().String()
	toServer := func(context.Context, string, string) (net.Conn, error) { return net.Dial("udp", address) }
	return NewResolver((&net.Resolver{PreferGo: true, Dial: toServer}).LookupNetIP)
}

// answer returns the response to a DNS query.
func answer(query []byte, zone map[string]string) []byte {
	const headerBytes = 12
	name, end := "", headerBytes
	for ; query[end] != 0; end += 1 + int(query[end]) {
		name += string(query[end+1:][:query[end]]) + "."
	}
	asked := binary.BigEndian.Uint16(query[end+1:])
	header := []byte{query[0], query[1], 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}
	reply := append(header, query[headerBytes:end+5]...)
	addresses, known := zone[name]
	if !known {
		reply[3] |= nameError
	} else if addresses == "" {
		reply[3] |= serverFailure
	}
	for _, ip := range parseIPs(addresses) {
		if ip.Is4() && asked == typeA || ip.Is6() && asked == typeAAAA {
			reply[7]++ // the number of answers
			reply = append(reply, 0xc0, headerBytes, 0, byte(asked), 0, 1, 0, 0, 0, 5, 0, byte(ip.BitLen()/8))
			reply = append(reply, ip.AsSlice()...)
		}
	}
	return reply
}

func parseIPs(text string) (ips []netip.Addr) {
	for _, field := range strings.Fields(text) {
		ips = append(ips, netip.MustParseAddr(field))
	}
	return ips
}
