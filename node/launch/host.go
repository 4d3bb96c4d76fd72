package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/yamux"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
)

// The command and a host exchange these messages in this order, as JSON on the first stream of their session. Each
// further stream is a connection to the host's node.
type (
	// hostGreeting says where a host is.
	hostGreeting struct {
		Hostname string
		Reached  string // the IP address at which ssh has reached it
		Outer    string // an IP address of its own that is not loopback, if it has one
	}
	// hostOrder tells a host to start its member.
	hostOrder struct {
		Settings
		Name, Secret string
		First        string // the address of the first member; empty for that member itself
		Toward       string // another member's host, which tells the network to use
	}
	// hostReport says that the member runs.
	hostReport struct{ Node, Address string }
)

const (
	// Each side of a session gives up if a ping takes pingTimeout. A ping waits behind at most streamWindow bytes of an
	// upload, which take that long on a link of 1 Mbit/s.
	pingInterval, pingTimeout = 2 * time.Second, 18 * time.Second
	streamWindow              = 2 << 20
	// finalCheckpointTimeout bounds the wait for a checkpoint after the command has vanished.
	finalCheckpointTimeout = 10 * time.Second
)

func sessionConfig() *yamux.Config {
	c := yamux.DefaultConfig()
	c.KeepAliveInterval, c.ConnectionWriteTimeout, c.MaxStreamWindowSize, c.LogOutput = pingInterval, pingTimeout, streamWindow, io.Discard
	return c
}

// ServeHost runs a member for the command at the other end of input and output, until that hangs up or falls silent.
// If ctx ends first, the member hands its work to the others.
func ServeHost(ctx context.Context, input io.Reader, output io.WriteCloser, p Process) error {
	fmt.Fprintln(output, marker+"ready")
	// The session is never closed here, because that would wait for a read of input, which nothing can interrupt.
	session, err := yamux.Server(struct {
		io.Reader
		io.WriteCloser
	}{input, output}, sessionConfig())
	if err != nil {
		return err
	}
	control, err := session.AcceptStreamWithContext(ctx)
	if err != nil {
		return err
	}
	greeting := hostGreeting{Reached: "127.0.0.1", Outer: outerAddress()}
	greeting.Hostname, _ = os.Hostname()
	if fields := strings.Fields(os.Getenv("SSH_CONNECTION")); len(fields) == 4 { // the client's address and port, then the server's
		greeting.Reached = fields[2]
	}
	m, err := startOnOrder(ctx, control, greeting, p)
	if err != nil {
		return err
	}
	defer m.close()
	go forwardStreams(session, m.Address())
	// The command closes the first stream when it is done, so a session that ends before that was lost.
	done := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, control)
		close(done)
	}()
	select {
	case <-m.stopped:
		return m.err
	case <-ctx.Done():
		m.Drain(context.WithoutCancel(ctx))
	case <-done:
	case <-session.CloseChan():
	}
	if session.IsClosed() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalCheckpointTimeout)
		defer cancel()
		m.Drain(ctx)
	}
	return nil
}

// startOnOrder exchanges the messages of a session's first stream, and returns the running member.
func startOnOrder(ctx context.Context, control *yamux.Stream, greeting hostGreeting, p Process) (*member, error) {
	var order hostOrder
	received := make(chan error, 1)
	go func() {
		received <- cmp.Or(json.NewEncoder(control).Encode(greeting), json.NewDecoder(control).Decode(&order))
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-control.Session().CloseChan():
		return nil, io.ErrUnexpectedEOF
	case err := <-received:
		if err != nil {
			return nil, err
		}
	}
	ca, err := pki.Derive(order.Secret, "")
	if err != nil {
		return nil, err
	}
	at := place{name: order.Name, first: order.First}
	if at.address, err = ownAddress(ctx, order.Settings, order.Toward); err != nil {
		return nil, fmt.Errorf("no route to the other hosts: %w", err)
	}
	// The second attempt keeps a moment of overload or packet loss from failing the launch.
	if order.First != "" && (rpc.TCP{}).Vanished(order.First) && (rpc.TCP{}).Vanished(order.First) {
		return nil, fmt.Errorf("it does not reach the first host at %s. %s", order.First, networkAdvice)
	}
	m, err := newMember(ctx, p, order.Settings, ca, at)
	if err != nil {
		return nil, err
	}
	m.start()
	// If this write fails, the session has ended, which the caller notices.
	_ = json.NewEncoder(control).Encode(hostReport{string(m.Name()), m.Address()})
	return m, nil
}

const networkAdvice = "The hosts must reach each other on all ports: open their firewalls, or name the subnet to use in " + NetworkVariable

// forwardStreams connects each new stream of a session to an address.
func forwardStreams(session *yamux.Session, address string) {
	for {
		stream, err := session.Accept()
		if err != nil {
			return
		}
		go func() {
			defer stream.Close()
			conn, err := net.DialTimeout("tcp", address, dialTimeout)
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, stream)
			}()
			_, _ = io.Copy(stream, conn)
		}()
	}
}
