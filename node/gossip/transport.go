package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"parley/internal/process/clock"
)

// maxPacket is the largest datagram that UDP carries.
const maxPacket = 64 << 10

// receiveBuffer holds the packets of a burst; the kernel may grant less.
const receiveBuffer = 2 << 20

// transport implements memberlist.Transport. memberlist's own starts goroutines when it binds, hides the cause of bind
// errors, and leaves connections open on shutdown.
type transport struct {
	tcp     *net.TCPListener
	udp     *net.UDPConn
	addr    netip.AddrPort // advertised
	detours *detours
	packet  chan *memberlist.Packet
	stream  chan net.Conn

	ctx context.Context // ends with closeAll, which cancels pending dials
	end context.CancelFunc
	wg  sync.WaitGroup

	mu struct {
		sync.Mutex
		open map[*trackedConn]struct{}
	}
}

// listen binds the TCP and UDP port of the configuration.
func listen(cfg *Config, detours *detours) (*transport, error) {
	ip, err := netip.ParseAddr(cfg.BindAddr)
	if err != nil {
		return nil, fmt.Errorf("the address to listen on must be an IP address: %w", err)
	}
	advertised, err := netip.ParseAddr(cfg.AdvertiseAddr)
	if err != nil || advertised.IsUnspecified() {
		return nil, fmt.Errorf("cannot advertise %s: give --advertise the address at which other nodes reach this one",
			cfg.AdvertiseAddr)
	}
	t := &transport{detours: detours, packet: make(chan *memberlist.Packet), stream: make(chan net.Conn)}
	t.mu.open = map[*trackedConn]struct{}{}
	t.ctx, t.end = context.WithCancel(context.Background())
	if err := t.bind(ip, cfg.BindPort); err != nil {
		return nil, err
	}
	t.addr = netip.AddrPortFrom(advertised.Unmap(), uint16(t.tcp.Addr().(*net.TCPAddr).Port))
	return t, nil
}

// bind takes the same port for TCP and UDP. A port that the system picks for
// TCP may be taken for UDP: then it tries another.
func (t *transport) bind(ip netip.Addr, port int) (err error) {
	for range 10 {
		if t.tcp, err = net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(port)))); err != nil {
			return bindError(err, ip, port, "TCP")
		}
		got := t.tcp.Addr().(*net.TCPAddr).Port
		if t.udp, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip, uint16(got)))); err == nil {
			_ = t.udp.SetReadBuffer(receiveBuffer)
			return nil
		}
		_ = t.tcp.Close()
		err = bindError(err, ip, got, "UDP")
		if port != 0 {
			break
		}
	}
	return err
}

func bindError(err error, ip netip.Addr, port int, proto string) error {
	addr := netip.AddrPortFrom(ip, uint16(port))
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("listen on %s (%s): %w: stop the process that uses it or choose another address", addr, proto, ErrInUse)
	}
	return fmt.Errorf("listen on %s (%s): %w", addr, proto, err)
}

func (t *transport) run() {
	t.wg.Go(t.accept)
	t.wg.Go(t.receive)
}

func (t *transport) accept() {
	for t.ctx.Err() == nil {
		c, err := t.tcp.Accept()
		if err != nil {
			t.pause()
			continue
		}
		select {
		case t.stream <- t.track(c):
		case <-t.ctx.Done():
			_ = c.Close()
		}
	}
}

func (t *transport) receive() {
	buf := make([]byte, maxPacket)
	for t.ctx.Err() == nil {
		n, from, err := t.udp.ReadFrom(buf)
		if err != nil {
			t.pause()
			continue
		}
		if n == 0 {
			continue
		}
		p := &memberlist.Packet{Buf: slices.Clone(buf[:n]), From: from, Timestamp: time.Now()}
		select {
		case t.packet <- p:
		case <-t.ctx.Done():
		}
	}
}

// pause keeps a failing socket (out of file descriptors, say) from spinning.
func (t *transport) pause() {
	clock.Sleep(t.ctx, 50*time.Millisecond)
}

// closeAll closes everything; nothing is sent or received any more.
func (t *transport) closeAll() {
	t.end()
	_ = t.tcp.Close()
	_ = t.udp.Close()
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.mu.open {
		_ = c.Conn.Close()
	}
}

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() error {
	t.closeAll()
	t.wg.Wait()
	return nil
}

// FinalAdvertiseAddr implements memberlist.Transport; New has fixed the address.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packet }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.stream }

// WriteTo implements memberlist.Transport; addr is an IP address with a port.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(t.detours.destination(addr))
	if err != nil {
		return time.Time{}, fmt.Errorf("send to %q: %w", addr, err)
	}
	_, err = t.udp.WriteToUDPAddrPort(b, to)
	return time.Now(), err
}

// WriteToAddress implements memberlist.NodeAwareTransport.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	c, err := t.detours.connect(t.ctx, addr, timeout)
	if err != nil {
		return nil, err
	}
	return t.track(c), nil
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

func (t *transport) track(c net.Conn) net.Conn {
	tc := &trackedConn{Conn: c, t: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.open[tc] = struct{}{}
	if t.ctx.Err() != nil {
		_ = c.Close()
	}
	return tc
}

type trackedConn struct {
	net.Conn
	t *transport
}

func (c *trackedConn) Close() error {
	c.t.mu.Lock()
	delete(c.t.mu.open, c)
	c.t.mu.Unlock()
	return c.Conn.Close()
}
