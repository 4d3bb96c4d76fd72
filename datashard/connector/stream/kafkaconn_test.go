package stream

import (
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"parley/internal/job"
	"parley/internal/param"
)

// strictListener closes connections as Kafka does: at a TLS handshake, and after it has refused a mechanism.
type strictListener struct {
	net.Listener
	refused atomic.Bool
}

func (l *strictListener) listen(network, address string) (_ net.Listener, err error) {
	l.Listener, err = net.Listen(network, address)
	return l, err
}

func (l *strictListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &strictConn{Conn: conn, listener: l}, err
}

type strictConn struct {
	net.Conn
	listener *strictListener
	begun    bool
}

func (c *strictConn) Read(p []byte) (int, error) {
	const tlsHandshake = 22
	n, err := c.Conn.Read(p)
	if !c.begun && n > 0 && p[0] == tlsHandshake {
		return 0, errors.Join(io.EOF, c.Close())
	}
	c.begun = true
	return n, err
}

func (c *strictConn) Write(p []byte) (int, error) {
	if c.listener.refused.Swap(false) {
		defer c.Close()
	}
	return c.Conn.Write(p)
}

func TestKafkaFindsTheSASLMechanism(t *testing.T) {
	for _, offered := range []string{"PLAIN", "SCRAM-SHA-256", "GSSAPI"} {
		l := new(strictListener)
		fake := newFakeBroker(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "rows"), kfake.ListenFn(l.listen), kfake.EnableSASL(),
			kfake.Superuser("PLAIN", "ann", "pw"), kfake.Superuser("SCRAM-SHA-256", "ann", "pw"))
		fake.ControlKey(int16(kmsg.SASLHandshake), func(request kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if request.(*kmsg.SASLHandshakeRequest).Mechanism == offered {
				return nil, nil, false
			}
			l.refused.Store(true)
			code := kerr.UnsupportedSaslMechanism.Code
			return &kmsg.SASLHandshakeResponse{Version: 1, ErrorCode: code, SupportedMechanisms: []string{offered}}, nil, true
		})
		_, err := open(t, Config{Path: job.Location("kafka://ann:pw@" + fake.ListenAddrs()[0] + "/rows"), Format: "vw"}).Latest(t.Context())
		if offered == "GSSAPI" {
			wantError(t, err, param.Invalid, "does not offer this SASL mechanism")
		} else if err != nil {
			t.Errorf("%s: %v", offered, err)
		}
	}
}

func TestKafkaCAFileImpliesTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(0, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600))(t)
	t.Setenv("KAFKA_CA_FILE", ca)
	start := func(options ...kfake.Opt) string {
		return newFakeBroker(t, append(options, kfake.NumBrokers(1), kfake.SeedTopics(1, "rows"))...).ListenAddrs()[0] + "/rows"
	}
	secure := start(kfake.TLS(web.TLS))
	plain := start(kfake.ListenFn(new(strictListener).listen))
	login := "ann:pw@" + start(kfake.ListenFn(new(strictListener).listen), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "ann", "pw"))
	for url, connects := range map[string]bool{secure: true, plain: true, plain + "?tls=true": false, login: false, login + "?tls=false": true} {
		k := open(t, Config{Path: job.Location("kafka://" + url), Format: "vw", Timeout: time.Minute}).(*kafka)
		_, err := k.metadata(t.Context())
		if !connects {
			wantError(t, k.explain(err), param.Retryable, "add ?tls=false")
		} else if err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestKafkaSlowLinkIsNotDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, broker := net.Pipe()
		go func() {
			for range 100 {
				time.Sleep(9 * time.Second)
				_, _ = broker.Write([]byte{1})
			}
		}()
		conn := &idleConn{Conn: client}
		must(0, conn.SetReadDeadline(time.Now().Add(10*time.Second)))(t)
		got, err := io.ReadAll(conn)
		if len(got) != 100 || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %d bytes and %v", len(got), err)
		}
	})
}
