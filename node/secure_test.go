package node

import (
	"bytes"
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
)

// authority makes the credentials of a cluster in a directory.
func authority(t *testing.T, dir string) *pki.Authority {
	t.Helper()
	a, err := pki.Create(dir, pki.DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// identityOf is a node's, of a cluster with TLS. It is nil in one without.
func identityOf(t *testing.T, a *pki.Authority) *pki.Identity {
	t.Helper()
	if a == nil {
		return nil
	}
	i, err := a.Identity(t.Context(), pki.Subject{Node: "127.0.0.1:0", Roles: Roles, Hosts: []string{"127.0.0.1"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// identity is a node's, of a cluster with new keys.
func identity(t *testing.T) *pki.Identity {
	t.Helper()
	return identityOf(t, authority(t, filepath.Join(t.TempDir(), "security")))
}

// recordingSecurity notes all that is sent on the connections that a rpc.Security makes secure.
type recordingSecurity struct {
	rpc.Security
	mu   sync.Mutex
	sent bytes.Buffer
}

func (w *recordingSecurity) Client(ctx context.Context, conn net.Conn) (net.Conn, error) {
	return w.Security.Client(ctx, &recordedConn{conn, w})
}

func (w *recordingSecurity) Server(conn net.Conn) (net.Conn, error) {
	return w.Security.Server(&recordedConn{conn, w})
}

type recordedConn struct {
	net.Conn
	wire *recordingSecurity
}

func (t *recordedConn) Write(b []byte) (int, error) {
	t.wire.mu.Lock()
	t.wire.sent.Write(b)
	t.wire.mu.Unlock()
	return t.Conn.Write(b)
}

// noSecurity is no security.
type noSecurity struct{}

func (noSecurity) Client(_ context.Context, conn net.Conn) (net.Conn, error) { return conn, nil }
func (noSecurity) Server(conn net.Conn) (net.Conn, error)                    { return conn, nil }

// TestSecureJob: a job has the same model over encrypted connections, which show none of its
// names. Plain ones show all of them.
func TestSecureJob(t *testing.T) {
	t.Parallel()
	path := dataset(t, 500)
	var models []string
	for _, c := range []struct {
		security rpc.Security
		plain    bool
	}{{noSecurity{}, true}, {identity(t), false}} {
		w := &recordingSecurity{Security: c.security}
		cluster := startCluster(t, rpc.TCP{Security: w}, "coordinator,ps", "ps,trainer", "trainer")
		j := jobOf(t, path, "name=confidential")
		trained, _ := cluster.report(j, nil)
		models = append(models, trained.ModelSHA256)
		w.mu.Lock()
		sent := w.sent.String()
		w.mu.Unlock()
		for _, name := range []string{"confidential", path, "logistic", "trainer"} {
			if strings.Contains(sent, name) != c.plain {
				t.Errorf("plain is %v, and %q is in the %d bytes that were sent: %v", c.plain, name, len(sent), !c.plain)
			}
		}
	}
	if models[0] != models[1] {
		t.Errorf("the models differ: %v", models)
	}
}
