package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"parley/internal/param"
)

// newClient sets a client that does not retry, since its callers do.
func (k *kafka) newClient() error {
	mechanisms, err := k.mechanisms(k.Getenv)
	if err != nil {
		return err
	}
	d := &brokerDialer{timeout: max(k.Timeout*2/3, 100*time.Millisecond)}
	d.tls, err = k.tlsConfig(k.Getenv)
	if err != nil {
		return err
	}
	d.optional.Store(!k.hasTLSOption() && mechanisms == nil)
	options := []kgo.Opt{kgo.SeedBrokers(k.brokers...), kgo.ClientID("parley"), kgo.Dialer(d.dial),
		kgo.RequestTimeoutOverhead(d.timeout), kgo.RequestRetries(0), kgo.DisableClientMetrics()}
	k.login = &saslChoice{all: mechanisms}
	if mechanisms != nil {
		options = append(options, kgo.SASL(k.login))
	}
	k.client, err = kgo.NewClient(options...)
	if err != nil {
		return param.Errorf(param.Invalid, "%s: %w", k.name, err)
	}
	return nil
}

// saslChoice is the first of some mechanisms that the broker offers. franz-go would try the next one on the same
// connection, which Kafka has closed by then.
type saslChoice struct {
	all     []sasl.Mechanism
	current atomic.Int32
}

func (c *saslChoice) Name() string { return c.all[c.current.Load()].Name() }

func (c *saslChoice) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	return c.all[c.current.Load()].Authenticate(ctx, host)
}

// negotiate repeats a request with the next mechanism while the broker lacks the current one.
func (c *saslChoice) negotiate(request func() error) error {
	for tries := 1; ; tries++ {
		tried := c.current.Load()
		err := request()
		if tries >= len(c.all) || !errors.Is(err, kerr.UnsupportedSaslMechanism) {
			return err
		}
		c.current.CompareAndSwap(tried, (tried+1)%int32(len(c.all)))
	}
}

// brokerDialer connects to brokers.
type brokerDialer struct {
	timeout time.Duration
	tls     *tls.Config // or nil
	// optional allows plaintext connections, until a connection with TLS has succeeded. It is needed because the
	// certificates in a node's environment may be meant for the brokers of other jobs. It is never set with a
	// password, which anybody who can break the handshake would get.
	optional atomic.Bool
}

func (d *brokerDialer) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	plain := &net.Dialer{Timeout: d.timeout}
	if d.tls != nil {
		conn, err = (&tls.Dialer{NetDialer: plain, Config: d.tls}).DialContext(ctx, network, address)
	}
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	switch {
	case d.tls == nil || closed && d.optional.Load():
		conn, err = plain.DialContext(ctx, network, address)
	case closed:
		err = fmt.Errorf("%s closed the connection in the TLS handshake: if it has no TLS, add ?tls=false", address)
	case err == nil:
		d.optional.Store(false)
	}
	if err != nil {
		return nil, err
	}
	return &idleConn{Conn: conn}, nil
}

// idleConn renews its read deadline whenever bytes arrive, so that a slow link is not taken for a dead one.
type idleConn struct {
	net.Conn
	mu      sync.Mutex
	timeout time.Duration // not positive if there is no deadline, or it was set to interrupt a read
}

func (c *idleConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *idleConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timeout = time.Until(t)
	return c.Conn.SetReadDeadline(t)
}

func (c *idleConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if n > 0 && c.timeout > 0 {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.timeout)) // the next Read reports a closed connection
	}
	return n, err
}
