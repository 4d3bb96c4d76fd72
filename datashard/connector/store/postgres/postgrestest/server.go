// Package postgrestest starts a PostgreSQL server for tests, where the program is installed.
package postgrestest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// Missing says why tests are skipped.
const Missing = "needs PostgreSQL (apt-get install postgresql), and a run without -short"

// Start starts a server with the user parley, the password secret and the database postgres. The
// address is "" if PostgreSQL is not installed, and under -short. stop ends the server and removes
// its data.
func Start() (address string, stop func(), err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is right
	if len(found) == 0 || testing.Short() {
		return "", func() {}, nil
	}
	dir, err := os.MkdirTemp("", "parley-postgres-")
	if err != nil {
		return "", nil, err
	}
	address, end, err := start(filepath.Dir(found[len(found)-1]), dir)
	if err != nil {
		os.RemoveAll(dir)
		return "", nil, err
	}
	return address, func() { end(); os.RemoveAll(dir) }, nil
}

// start starts the server on a free port of loopback. It refuses to run as root, so root's runs
// as the user that the package has made.
func start(bin, dir string) (address string, stop func(), err error) {
	attributes := &syscall.SysProcAttr{}
	if os.Getuid() == 0 {
		u, err := user.Lookup("postgres")
		if err != nil {
			return "", nil, err
		}
		uid, _ := strconv.ParseUint(u.Uid, 10, 32)
		gid, _ := strconv.ParseUint(u.Gid, 10, 32)
		attributes.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		if err := os.Chown(dir, int(uid), int(gid)); err != nil {
			return "", nil, err
		}
	}
	command := func(name string, args ...string) *exec.Cmd {
		c := exec.Command(filepath.Join(bin, name), args...)
		c.Dir, c.SysProcAttr = dir, attributes
		return c
	}
	password := filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o644); err != nil {
		return "", nil, err
	}
	data := filepath.Join(dir, "data")
	if out, err := command("initdb", "-D", data, "-U", "parley", "--pwfile="+password, "--auth=scram-sha-256", "--encoding=UTF8", "--locale=C.UTF-8", "--no-sync").CombinedOutput(); err != nil {
		return "", nil, fmt.Errorf("%w: %s", err, out)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", nil, err
	}
	port := l.Addr().(*net.TCPAddr).Port
	l.Close()
	c := command("postgres", "-D", data, "-p", strconv.Itoa(port), "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories=", "-c", "fsync=off", "-c", "logging_collector=off")
	if err := c.Start(); err != nil {
		return "", nil, err
	}
	address = fmt.Sprintf("postgres://parley:secret@127.0.0.1:%d/postgres", port)
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		conn, err := pgconn.Connect(context.Background(), address)
		if err == nil {
			conn.Close(context.Background())
			return address, func() { c.Process.Signal(syscall.SIGINT); c.Wait() }, nil
		}
		if time.Now().After(deadline) {
			c.Process.Kill()
			c.Wait()
			return "", nil, err
		}
	}
}
