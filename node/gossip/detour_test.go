package gossip

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"

	"parley/internal/net/dial"
)

// TestDetour checks that TCP and then UDP reach a seed at another address of its name, if the announced one fails.
func TestDetour(t *testing.T) {
	t.Parallel()
	peer, err := listen(&Config{BindAddr: "127.0.0.1", AdvertiseAddr: "127.0.0.2"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer peer.closeAll()
	resolver := dial.NewResolver(func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{peer.addr.Addr(), netip.MustParseAddr("127.0.0.1")}, nil
	})
	ways := newDetours(resolver, func() []Member { return nil })
	own, err := listen(&Config{BindAddr: "127.0.0.1", AdvertiseAddr: "127.0.0.1"}, ways)
	if err != nil {
		t.Fatal(err)
	}
	defer own.closeAll()

	announced := peer.addr.String()
	ways.setSeeds([]Seed{{Gossip: announced, Bind: net.JoinHostPort("peer", "7700")}})
	if _, err := own.DialTimeout(announced, 10*time.Second); err != nil {
		t.Fatal(err)
	}
	if _, err := own.WriteTo([]byte("ping"), announced); err != nil {
		t.Fatal(err)
	}
	_ = peer.udp.SetReadDeadline(time.Now().Add(10 * time.Second))
	if _, _, err := peer.udp.ReadFrom(make([]byte, 4)); err != nil {
		t.Errorf("the packet has not followed the connection: %v", err)
	}
}
