//go:build linux

package networks

import (
	"bytes"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// namespace is a machine with its own network, mounts and host name. Namespaces belong to threads, so it is a thread
// that runs functions on request. The sockets and processes that those create stay in the namespace.
type namespace struct {
	t      *testing.T
	name   string
	dir    string // its files
	thread int    // the thread's ID, which ip accepts as the name of the namespace
	calls  chan func()
}

func newNamespace(t *testing.T, name string) *namespace {
	n := &namespace{t: t, name: name, dir: t.TempDir(), calls: make(chan func())}
	entered := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		entered <- n.enter()
		for call := range n.calls {
			call()
		}
	}()
	t.Cleanup(func() { close(n.calls) })
	check(t, <-entered)
	n.ip("link set lo up")
	n.sysctl("net/ipv6/conf/default/accept_dad", "0") // or a new address is unusable for a second
	return n
}

// enter moves the calling thread into new namespaces.
func (n *namespace) enter() error {
	n.thread = syscall.Gettid()
	if err := syscall.Unshare(syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS); err != nil {
		return os.NewSyscallError("unshare", err)
	}
	// Without this, later mounts would propagate to the real machine.
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return os.NewSyscallError("mount", err)
	}
	return os.NewSyscallError("sethostname", syscall.Sethostname([]byte(n.name)))
}

// try runs a function inside the namespace. Goroutines that the function starts are outside.
func (n *namespace) try(f func() error) error {
	result := make(chan error)
	n.calls <- func() { result <- f() }
	return <-result
}

// do is try for a function that must succeed.
func (n *namespace) do(f func() error) {
	n.t.Helper()
	if err := n.try(f); err != nil {
		n.t.Fatalf("on %s: %v", n.name, err)
	}
}

// tool runs a program that must succeed, and returns its output.
func (n *namespace) tool(input string, program string, args ...string) string {
	n.t.Helper()
	var out bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &out
	if err := n.try(cmd.Run); err != nil {
		n.t.Fatalf("on %s: %v: %v\n%s\n%s", n.name, cmd, err, input, &out)
	}
	return out.String()
}

// ip runs commands of ip(8).
func (n *namespace) ip(commands ...string) {
	n.t.Helper()
	n.tool(strings.Join(commands, "\n")+"\n", "ip", "-batch", "-")
}

// nft runs commands of nft(8), as one transaction.
func (n *namespace) nft(commands ...string) {
	n.t.Helper()
	n.tool(strings.Join(commands, "\n")+"\n", "nft", "-f", "-")
}

// sysctl changes a setting below net, where each namespace has its own.
func (n *namespace) sysctl(key, value string) {
	n.t.Helper()
	n.do(func() error { return os.WriteFile("/proc/sys/"+key, []byte(value), 0) })
}

// replaceFile gives the namespace its own version of a file, such as /etc/hosts.
func (n *namespace) replaceFile(path, text string) {
	n.t.Helper()
	own := filepath.Join(n.dir, filepath.Base(path))
	_, err := os.Stat(own)
	mounted := !errors.Is(err, os.ErrNotExist)
	check(n.t, os.WriteFile(own, []byte(text), 0o644))
	if !mounted {
		n.do(func() error { return syscall.Mount(own, path, "", syscall.MS_BIND, "") })
	}
}

// hide makes a directory look empty in the namespace.
func (n *namespace) hide(dir string) {
	n.t.Helper()
	n.do(func() error { return syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_RDONLY, "") })
}

// dial opens a TCP connection. The address must be numeric, since names are resolved on other threads.
func (n *namespace) dial(address string, timeout time.Duration) (conn net.Conn, err error) {
	dialer := net.Dialer{Timeout: timeout, KeepAlive: -1}
	err = n.try(func() error {
		conn, err = dialer.Dial("tcp", address)
		return err
	})
	return conn, err
}
