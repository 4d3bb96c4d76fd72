package node

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

const nobody = 65534

// asNobody calls create on a thread whose new sockets belong to another user.
func asNobody(create func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	syscall.RawSyscall(syscall.SYS_SETFSUID, nobody, 0, 0) // syscall.Setfsuid would change all threads
	defer syscall.RawSyscall(syscall.SYS_SETFSUID, 0, 0, 0)
	create()
}

func dialAsNobody(_ context.Context, address string) (conn net.Conn, err error) {
	asNobody(func() { conn, err = net.Dial("tcp", address) })
	return conn, err
}

func needRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can create the socket of another user")
	}
}

// connected returns both ends of a connection to a listener.
func connected(t *testing.T, l net.Listener) (client, server net.Conn) {
	t.Cleanup(func() { l.Close() })
	client, err := net.Dial("tcp", l.Addr().String())
	noError(t, err)
	server, err = l.Accept()
	noError(t, err)
	t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client, server
}

func TestPeerUser(t *testing.T) {
	for _, address := range []string{"127.0.0.1:0", "[::1]:0"} {
		l, err := net.Listen("tcp", address)
		if err != nil && address == "[::1]:0" {
			continue // the machine has no IPv6
		}
		noError(t, err)
		client, server := connected(t, l)
		for _, conn := range []net.Conn{client, server} {
			if uid, err := peerUser(conn); uid != os.Geteuid() || err != nil {
				t.Errorf("%s: user %d, %v", address, uid, err)
			}
		}
		client.Close() // the kernel now reports root as its owner
		if checkOwner(server) == nil {
			t.Errorf("%s: a client that has closed its socket is trusted", address)
		}
	}
}

func TestOtherUsersOnlyView(t *testing.T) {
	needRoot(t)
	c := (&testCluster{t: t, network: rpc.TCP{}, http: "127.0.0.1:0"}).start("coordinator,ps,trainer")
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return dialAsNobody(ctx, address) }
	web := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	for route, want := range map[string]int{
		"GET /metrics": 200, "GET /v1/jobs": 200, "GET /": 200,
		"POST /v1/jobs": 403, "POST /v1/jobs/a/stop": 403, "DELETE /v1/jobs/a": 403, "GET /v1/jobs/a/model": 403,
	} {
		method, path, _ := strings.Cut(route, " ")
		q, err := http.NewRequest(method, "http://"+c.nodes["0"].HTTP()+path, nil)
		noError(t, err)
		reply, err := web.Do(q)
		noError(t, err)
		reply.Body.Close()
		if reply.StatusCode != want {
			t.Errorf("%s: %s, want %d", route, reply.Status, want)
		}
	}

	conn, err := rpc.TCP{Tunnel: dialAsNobody}.Dial(c.address, rpc.Control)
	noError(t, err)
	defer conn.Close()
	jobs := parleyv1.NewJobsClient(conn)
	_, err = jobs.Status(t.Context(), &parleyv1.StatusRequest{})
	noError(t, err)
	if _, err := jobs.Submit(t.Context(), &parleyv1.SubmitRequest{}); param.KindOf(err) != param.Denied {
		t.Errorf("submit: %v", err)
	}
	events, err := jobs.Watch(t.Context(), &parleyv1.WatchRequest{Job: "a"})
	noError(t, err)
	if _, err := events.Recv(); param.KindOf(err) != param.Denied {
		t.Errorf("watch: %v", err)
	}
}

func TestOtherUsersFetchNoModel(t *testing.T) {
	needRoot(t)
	c := (&testCluster{t: t, network: rpc.TCP{}}).start("coordinator,ps,trainer")
	owner := c.connect()
	id, err := owner.Submit(t.Context(), jobOf(t, dataset(t, 200), "run.epochs=1"), false)
	noError(t, err)
	_, err = owner.Follow(t.Context(), id, &recordingWatcher{})
	noError(t, err)
	fetch := func(network rpc.TCP) error {
		conn, err := network.Dial(c.address, rpc.Control)
		noError(t, err)
		defer conn.Close()
		pieces, err := parleyv1.NewModelsClient(conn).Fetch(t.Context(), &parleyv1.FetchRequest{Job: id})
		noError(t, err)
		_, err = pieces.Recv()
		return err
	}
	noError(t, fetch(rpc.TCP{}))
	if err := fetch(rpc.TCP{Tunnel: dialAsNobody}); param.KindOf(err) != param.Denied {
		t.Errorf("another user gets %v", err)
	}
}

func TestNodeCallsNoOtherUser(t *testing.T) {
	needRoot(t)
	c := (&testCluster{t: t, network: rpc.TCP{}}).start("coordinator")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	noError(t, err)
	defer client.Close()
	var server net.Conn
	asNobody(func() { server, err = l.Accept() })
	noError(t, err)
	defer server.Close()
	err = c.nodes["0"].config.Network.(rpc.TCP).Callee(client, parleyv1.Control_Session_FullMethodName)
	if param.KindOf(err) != param.Denied {
		t.Errorf("got %v", err)
	}
}

func TestModelsInTheDataDirectoryArePrivate(t *testing.T) {
	dir := t.TempDir()
	noError(t, os.Mkdir(filepath.Join(dir, ModelsDir), 0o755))
	noError(t, os.Mkdir(filepath.Join(dir, CoordinatorDir), 0o755))
	noError(t, validate(&Config{Roles: Roles, Bind: "127.0.0.1:0", DataDir: dir}))
	for _, name := range []string{ModelsDir, CoordinatorDir} {
		info, err := os.Stat(filepath.Join(dir, name))
		noError(t, err)
		if info.Mode().Perm() != 0o700 {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
	}
}
