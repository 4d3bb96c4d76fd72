//go:build linux

package networks

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
)

// nameServers are addresses of the router.
var nameServers = [2]string{"10.9.0.53", "10.9.0.54"}

// domain is the hosts' search domain.
const domain = "cluster.test"

// dns is a pair of name servers with the same A and AAAA records.
type dns struct {
	records sync.Map        // from a full name to []netip.Addr
	answers [2]atomic.Int64 // the number of queries that each server has answered
}

// startDNS starts the name servers, and makes them those of all hosts, with the resolver's default timeouts.
func startDNS(n *network) *dns {
	d := &dns{}
	config := "search " + domain + "\n"
	for i, ip := range nameServers {
		config += "nameserver " + ip + "\n"
		n.router.ip("address add " + ip + "/32 dev lo")
		var conn net.PacketConn
		n.router.do(func() (err error) {
			conn, err = net.ListenPacket("udp", ip+":53")
			return err
		})
		n.t.Cleanup(func() { conn.Close() })
		go d.serve(conn, &d.answers[i])
	}
	for _, h := range n.hosts {
		h.replaceFile("/etc/resolv.conf", config)
	}
	return d
}

func (d *dns) set(host string, ips ...string) {
	var addresses []netip.Addr
	for _, ip := range ips {
		addresses = append(addresses, netip.MustParseAddr(ip))
	}
	d.records.Store(host+"."+domain, addresses)
}

func (d *dns) serve(conn net.PacketConn, answers *atomic.Int64) {
	query := make([]byte, 1500)
	for {
		size, client, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		answers.Add(1)
		conn.WriteTo(d.respond(query[:size]), client)
	}
}

// respond answers a well-formed query with one question (RFC 1035, section 4.1).
func (d *dns) respond(query []byte) []byte {
	const (
		headerSize = 12
		typeA      = 1
		typeAAAA   = 28
		nameError  = 3
	)
	var labels []string
	end := headerSize
	for ; query[end] != 0; end += 1 + int(query[end]) {
		labels = append(labels, string(query[end+1:][:query[end]]))
	}
	queryType := query[end+2]

	// The response repeats the ID and the question, and is authoritative.
	response := bytes.Clone(query[:end+5])
	copy(response[2:], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0})
	addresses, known := d.records.Load(strings.Join(labels, "."))
	if !known {
		response[3] |= nameError
		return response
	}
	for _, address := range addresses.([]netip.Addr) {
		if queryType == typeA && address.Is4() || queryType == typeAAAA && address.Is6() {
			response[7]++ // the number of answers
			// A pointer to the question's name, the type, the class IN, a TTL of 5 s, and the size of the address.
			response = append(response, 0xc0, headerSize, 0, queryType, 0, 1, 0, 0, 0, 5, 0, byte(address.BitLen()/8))
			response = append(response, address.AsSlice()...)
		}
	}
	return response
}
