package process

import (
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// latency is the time by which forwardPort delays what a client sends.
const latency = 20 * time.Millisecond

// delayedWriter delays each write by latency.
type delayedWriter struct{ io.Writer }

func (w delayedWriter) Write(b []byte) (int, error) {
	time.Sleep(latency)
	return w.Writer.Write(b)
}

// forwardPort forwards a free port to target, and returns its address. Like kubectl port-forward, it fails if the
// target resets a connection.
func forwardPort(t *testing.T, target string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	t.Cleanup(func() { l.Close(); group.Wait() })
	group.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			group.Go(func() {
				if err := forwardConn(client.(*net.TCPConn), target); err != nil {
					t.Errorf("a forwarded connection was reset: %v", err)
				}
			})
		}
	})
	return l.Addr().String()
}

// forwardConn forwards one connection, and returns an error if the target has reset it.
func forwardConn(client *net.TCPConn, target string) error {
	defer client.Close()
	conn, err := net.Dial("tcp", target)
	if err != nil {
		return err
	}
	defer conn.Close()
	go func() {
		_, _ = io.Copy(client, conn)
		_ = client.CloseWrite()
	}()
	_, _ = io.Copy(delayedWriter{conn}, client)
	time.Sleep(latency) // for the response to the last bytes
	// Only a reset makes this fail. A connection that the target has closed properly is still open in this direction.
	return conn.(*net.TCPConn).CloseWrite()
}

// TestPortForward: an agent resets no connection, whether it accepts or rejects the client.
func TestPortForward(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	p.ok("keys", "create", "foreign")
	agent := startNode(t, "--secure", "--data-dir", p.path("first"), "--http", "127.0.0.1:0")
	secure, plain := forwardPort(t, agent.Bind), forwardPort(t, startNode(t).Bind)
	admin := "@first/security/admin.token"
	for _, c := range []struct {
		code int
		args []string
	}{
		{exitUsage, []string{"status", "--cluster", secure}},
		{exitUsage, []string{"status", "--cluster", secure, "--token", "@foreign/admin.token"}},
		{exitUsage, []string{"status", "--cluster", secure, "--token", "@first/security/join.token"}},
		{exitUsage, []string{"status", "--cluster", plain, "--token", admin}},
		{exitDone, []string{"login", secure, "--token", admin}},
		{exitDone, []string{"status", "--cluster", secure}},
		{exitDone, []string{"status", "--cluster", plain}}, // first probes whether the saved token is for this cluster
	} {
		if o := p.run(c.args...); o.code != c.code {
			t.Errorf("%q: exit code %d, want %d:\n%s", c.args, o.code, c.code, o.stderr)
		}
	}

	// The agent closes the connection after its response, and the client's last bytes, such as the close_notify of TLS,
	// come later.
	web, err := net.Dial("tcp", forwardPort(t, agent.HTTP))
	if err != nil {
		t.Fatal(err)
	}
	defer web.Close()
	_ = web.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(web, "GET /healthz HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
	if response, err := io.ReadAll(web); err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 200") {
		t.Errorf("the response is %q, and then %v", response, err)
	}
	_, _ = io.WriteString(web, "\r\n")
}

// TestTokenOfPendingRotation: with --connect-within, a command whose token comes from a rotation waits until the agent
// has the new credentials too.
func TestTokenOfPendingRotation(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	agent := startNode(t, "--secure", "--data-dir", p.path("first"))
	p.write("rotated/authority.json", p.read("first/security/authority.json"))
	p.ok("keys", "rotate", "--keys", "rotated")

	command := p.start("train", jobFile(t), "run.epochs=1", "output="+p.path("model"),
		"--cluster", agent.Bind, "--token", "@rotated/admin.token", "--connect-within", "1m")
	says(t, command, "different cluster")
	if err := os.Rename(p.path("rotated/authority.json"), p.path("first/security/authority.json")); err != nil {
		t.Fatal(err)
	}
	if o := p.end(command); o.code != exitDone {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
}
