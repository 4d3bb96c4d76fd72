package process

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// TestSupervisor: an agent tells systemd when it is ready, and when it drains.
func TestSupervisor(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "notify") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "socket")})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	hears := func(want string) {
		t.Helper()
		if err := socket.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		heard := make([]byte, 100)
		n, err := socket.Read(heard)
		if err != nil || string(heard[:n]) != want {
			t.Fatalf("heard %q, want %q: %v", heard[:n], want, err)
		}
	}
	cmd := parley(t, "agent", "--bind", "127.0.0.1:0", "--data-dir", t.TempDir())
	cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket.LocalAddr().String())
	agent := startCommand(t, cmd)
	hears("READY=1")
	agent.send(t, syscall.SIGTERM)
	hears("STOPPING=1")
	if o := waitFor(t, agent, patience); o.code != 0 {
		t.Errorf("exit code %d: %s", o.code, o.stderr)
	}
}
