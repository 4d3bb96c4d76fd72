package dial

import (
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// listenAt listens on a host and port. Port 0 picks one, which it returns.
func listenAt(t *testing.T, host, port string) (*net.TCPListener, string) {
	t.Helper()
	var config net.ListenConfig
	config.SetMultipathTCP(false) // which Go prefers where the kernel has it, and which does not take the filter of setSilent
	l, err := config.Listen(t.Context(), "tcp", net.JoinHostPort(host, port))
	if err != nil && host == "::1" {
		t.Skipf("this machine has no IPv6: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return l.(*net.TCPListener), port
}

// setSilent makes a listener drop every packet, as a machine does that is switched off, or ends that.
func setSilent(t *testing.T, l *net.TCPListener, silent bool) {
	filter := unix.SockFilter{Code: unix.BPF_RET} // K is the number of bytes to keep
	if !silent {
		filter.K = 1 << 16
	}
	raw, err := l.SyscallConn()
	if err == nil {
		_ = raw.Control(func(fd uintptr) {
			program := &unix.SockFprog{Len: 1, Filter: &filter}
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program)
		})
	}
	if err != nil {
		t.Error(err)
	}
}

func expectConnection(t *testing.T, r *Resolver, address string, want net.Listener) {
	t.Helper()
	conn, err := r.Connect(t.Context(), address, 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got := conn.RemoteAddr().String(); got != want.Addr().String() {
		t.Errorf("connected to %s, want %s", got, want.Addr())
	}
}

// TestSideBySide moves the one live address of a name from call to call. Of the others, one refuses and two are silent.
func TestSideBySide(t *testing.T) {
	r := serveNames(t, map[string]string{"all.test.": "127.0.0.2 127.0.0.3 127.0.0.4 127.0.0.5"})
	first, port := listenAt(t, "127.0.0.2", "0")
	second, _ := listenAt(t, "127.0.0.4", port)
	third, _ := listenAt(t, "127.0.0.5", port)
	listeners := []*net.TCPListener{third, first, second}
	for _, live := range listeners {
		for _, l := range listeners {
			setSilent(t, l, l != live)
		}
		expectConnection(t, r, "all.test.:"+port, live)
	}
}

func TestDualStack(t *testing.T) {
	r := serveNames(t, map[string]string{"both.test.": "127.0.0.1 ::1"})
	four, port := listenAt(t, "127.0.0.1", "0")
	six, _ := listenAt(t, "::1", port)
	setSilent(t, six, true)
	expectConnection(t, r, "both.test.:"+port, four)
	setSilent(t, six, false)
	four.Close()
	expectConnection(t, r, "both.test.:"+port, six)
}

func TestLostSYN(t *testing.T) {
	l, _ := listenAt(t, "127.0.0.2", "0")
	setSilent(t, l, true)
	healed := make(chan struct{})
	time.AfterFunc(200*time.Millisecond, func() {
		setSilent(t, l, false)
		close(healed)
	})
	expectConnection(t, System, l.Addr().String(), l)
	<-healed
}

func TestConnectErrors(t *testing.T) {
	r := serveNames(t, map[string]string{"all.test.": "127.0.0.2 127.0.0.3"})
	silent, port := listenAt(t, "127.0.0.2", "0")
	setSilent(t, silent, true)
	for address, want := range map[string]string{
		"127.0.0.2:P": "cannot connect to 127.0.0.2:P: no answer within 0.5 s",
		"127.0.0.3:P": "cannot connect to 127.0.0.3:P: connection refused",
		"all.test.:P": "cannot connect to all.test.:P: no answer within 0.5 s at 127.0.0.2; " +
			"connection refused at 127.0.0.3",
		"typo.test.:P": "cannot resolve typo.test.: no such name",
	} {
		_, err := r.Connect(t.Context(), strings.Replace(address, "P", port, 1), 500*time.Millisecond)
		if err == nil || err.Error() != strings.Replace(want, "P", port, 1) {
			t.Errorf("%s: got %v, want %s", address, err, want)
		}
		if errors.Is(err, ErrNoAnswer) != strings.Contains(want, "no answer") ||
			errors.Is(err, syscall.ECONNREFUSED) != strings.Contains(want, "refused") {
			t.Errorf("%s: errors.Is disagrees with the text: %v", address, err)
		}
	}
}
