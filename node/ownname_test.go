package node

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestAwaitName checks that a node waits for a name, but not for ever.
func TestAwaitName(t *testing.T) {
	for published, want := range map[time.Duration]time.Duration{
		0:                       0,
		2500 * time.Millisecond: 3 * time.Second,
		time.Hour:               nameTimeout,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := AwaitName(t.Context(), slog.New(slog.DiscardHandler), func() error {
				if time.Since(began) < published {
					return errors.New("no such name")
				}
				return nil
			})
			if took := time.Since(began); took != want || (err != nil) != (published > nameTimeout) {
				t.Errorf("published after %v: waited %v, want %v, with the error %v", published, took, want, err)
			}
		})
	}
}

func parseIPs(text string) (ips []netip.Addr) {
	for _, field := range strings.Fields(text) {
		ips = append(ips, netip.MustParseAddr(field))
	}
	return ips
}

// TestChooseAddress checks the IP address that a node takes for a name in --bind or --advertise.
func TestChooseAddress(t *testing.T) {
	const one, dual, two = "10.0.0.1", "10.0.0.1 fd00::1", "10.0.0.1 172.17.0.1"
	for _, c := range []struct {
		about       string
		name, ips   string
		bound       string // empty if the name is in --bind
		own, source string
		want        string // empty for a refusal
	}{
		{"Debian", "pc", "127.0.1.1", "::", one, "", "10.0.0.1"},
		{"Debian, dual stack", "pc", "127.0.1.1", "::", dual, "", "10.0.0.1"},
		{"Debian, IPv6 only", "pc", "127.0.1.1", "::", "fd00::1", "", "fd00::1"},
		{"Debian, two interfaces", "pc", "127.0.1.1", "::", two, "", ""},
		{"Debian, two interfaces and a seed", "pc", "127.0.1.1", "::", two, "172.17.0.1", "172.17.0.1"},
		{"Debian, two interfaces and --bind", "pc", "127.0.1.1", "172.17.0.1", two, "", "172.17.0.1"},
		{"Debian, no network", "pc", "127.0.1.1", "::", "", "", ""},
		{"Debian, listening on loopback", "pc", "127.0.1.1", "127.0.0.1", one, "", ""},
		{"Debian and a right line", "pc", "127.0.1.1 172.17.0.1", "::", two, "", "172.17.0.1"},
		{"Debian, --bind", "pc", "127.0.1.1", "", one, "", "10.0.0.1"},
		{"Debian, --bind, two interfaces", "pc", "127.0.1.1", "", two, "", ""},
		{"both families, listening on IPv4", "pc", "fd00::1 10.0.0.1", "10.0.0.1", dual, "", "10.0.0.1"},
		{"both families, listening on IPv6", "pc", "10.0.0.1 fd00::1", "fd00::1", dual, "", "fd00::1"},
		{"both families, listening on both", "pc", "fd00::1 10.0.0.1", "::", dual, "", "10.0.0.1"},
		{"both families, a seed on IPv6", "pc", "10.0.0.1 fd00::1", "::", dual, "fd00::1", "fd00::1"},
		{"only the other family", "pc", "fd00::1", "10.0.0.1", dual, "", ""},
		{"link-local", "pc", "169.254.1.1 fd00::1", "::", "fd00::1", "", "fd00::1"},
		{"NAT", "pc", "203.0.113.5", "10.0.0.1", one, "", "203.0.113.5"},
		{"NAT, both families", "pc", "fd00::1 203.0.113.5", "::", dual, "", "203.0.113.5"},
		{"NAT, --bind", "pc", "203.0.113.5", "", one, "", ""},
		{"a name for several machines", "all", "10.0.0.2 10.0.0.1", "::", one, "", "10.0.0.1"},
		{"a name for several machines, --bind", "all", "10.0.0.2 10.0.0.1", "", one, "", "10.0.0.1"},
		{"localhost", "localhost", "::1 127.0.0.1", "::", one, "", "127.0.0.1"},
		{"localhost, --bind", "localhost", "::1 127.0.0.1", "", one, "", "127.0.0.1"},
		{"localhost, listening elsewhere", "localhost", "127.0.0.1", "10.0.0.1", one, "", ""},
		{"a name on loopback", "two", "127.0.0.2", "127.0.0.2", one, "", "127.0.0.2"},
		{"a name on loopback, no network", "two", "127.0.0.2", "::", "", "", "127.0.0.2"},
		{"a name on loopback, --bind", "two", "127.0.0.2", "", one, "", "127.0.0.2"},
	} {
		own := parseIPs(c.own)
		m := machine{
			isLocal: func(ip netip.Addr) bool { return ip.IsLoopback() || slices.Contains(own, ip) },
			own:     func() []netip.Addr { return own },
			source: func() netip.Addr {
				source, _ := netip.ParseAddr(c.source)
				return source
			},
		}
		ip, err := m.listening("--bind", c.name, parseIPs(c.ips))
		if c.bound != "" {
			ip, err = m.advertised(c.name, parseIPs(c.ips), netip.MustParseAddr(c.bound))
		}
		refused := err != nil && strings.Contains(err.Error(), "/etc/hosts")
		if c.want == "" && !refused || c.want != "" && ip.String() != c.want {
			t.Errorf("%s: got %v and the error %v, want %q", c.about, ip, err, c.want)
		}
	}
}
