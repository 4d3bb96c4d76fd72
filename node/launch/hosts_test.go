package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/node/client"
)

// actAsSSH runs the command of an ssh on this machine, and returns the exit code. As with the real one, the command
// outlives this process and only sees its pipes close. A login fails while the file $HOME/HOST.down exists.
func actAsSSH() int {
	host, command := os.Args[len(os.Args)-2], os.Args[len(os.Args)-1]
	if _, err := os.Stat(filepath.Join(os.Getenv("HOME"), host+".down")); err == nil {
		fmt.Fprintln(os.Stderr, "No route to host.")
		return 255
	}
	fmt.Println("Welcome to", host)
	remote := exec.Command(command)
	remote.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	remote.Stdout, remote.Stderr = io.MultiWriter(os.Stdout), io.MultiWriter(os.Stderr) // no files, so they get pipes
	input, _ := remote.StdinPipe()
	go func() {
		io.Copy(input, os.Stdin)
		input.Close()
	}()
	remote.Run()
	return remote.ProcessState.ExitCode()
}

// localHosts makes every host this machine, and returns their home directory, which also leads the PATH.
func localHosts(t *testing.T) (home string) {
	home = t.TempDir()
	self, err := os.Executable()
	must(t, err)
	must(t, os.Symlink(self, filepath.Join(home, "ssh")))
	for name, value := range map[string]string{"PATH": home + ":" + os.Getenv("PATH"), "HOME": home, "SHELL": "true",
		"GOCOVERDIR":     cmp.Or(os.Getenv("GOCOVERDIR"), home), // without one, a build for coverage prints a warning
		"XDG_CACHE_HOME": "", "SSH_CONNECTION": "", "OUTAGE": "1m", "CLOSED": "1m", "GORACE": "atexit_sleep_ms=0"} {
		t.Setenv(name, value)
	}
	return home
}

func writeScript(t *testing.T, dir, name, text string) {
	os.Remove(filepath.Join(dir, name))
	must(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+text+"\n"), 0o755))
}

func TestHostsFromStartToLoss(t *testing.T) {
	home, s, loss := localHosts(t), loopback(t), make(chan error, 3)
	p, warned := recordWarnings()
	c := Hosts([]string{"a", "b", "c"}, p, s, func(err error) { loss <- err }).(*hostCluster)
	defer c.Close(t.Context(), Ending{})
	cl, err := c.Connect(t.Context())
	must(t, err)
	defer cl.Close()
	a, b := c.hosts[0], c.hosts[1]
	wantMembers(t, cl, a.node, b.node, c.hosts[2].node)
	same(t, "the client waits out outages", cl.Offline != nil, true)
	same(t, "data directories", len(entries(s.DataDir)), 3)
	for _, h := range c.hosts {
		conn, err := c.dial(t.Context(), h.address)
		must(t, err)
		same(t, "the far end of a tunnel", conn.RemoteAddr().String(), h.address)
		conn.Close()
	}
	nobody := &host{name: "nobody", address: "127.0.0.1:" + freePort(t)}
	_, err = c.dial(t.Context(), nobody.address)
	wantError(t, err, "no host has the address")
	err = c.checkRoute(t.Context(), b, nobody)
	wantError(t, err, "b: cannot reach nobody")
	same(t, "another address is worth trying", errors.As(err, new(routeError)), true)

	awaitWarning := func(text string) { eventually(t, text, func() bool { return warned(text) == 1 }) }
	down := filepath.Join(home, "a.down")
	must(t, os.WriteFile(down, nil, 0o644))
	a.link.Load().Close()
	awaitWarning("to reconnect to a: No route to host")
	same(t, "offline during an outage", c.offline(), true)
	must(t, os.Remove(down))
	awaitWarning("reconnected to a")
	wantMembers(t, cl, a.node, b.node, c.hosts[2].node)

	b.link.Load().call(t.Context(), request{Action: endAction})
	awaitWarning("the connection to b has ended: the job continues on the other hosts")
	// If the login is slow, another host tells first that the node is gone.
	same(t, "reasons for the loss", warned("(its node has exited)")+warned("(a does not reach it either)"), 1)
	same(t, "losses while the first host runs", len(loss), 0)
	a.link.Load().call(t.Context(), request{Action: endAction})
	eventually(t, "the first host is lost", func() bool { return len(loss) == 1 })
	if err := <-loss; !strings.HasSuffix(err.Error(), "cannot continue without the first host: c does not reach it either") {
		wantUnreachable(t, err, "cannot continue without the first host: its node has exited")
	}
	same(t, "offline without the first host", c.offline(), false)
	c.Close(t.Context(), Ending{})
	same(t, "directories after Close", entries(s.DataDir), nil)
	same(t, "warnings of Close", warned("out of reach")+warned("connection to c"), 0)
}

func TestHostsThatCannotStart(t *testing.T) {
	home, s := localHosts(t), loopback(t)
	connect := func(host string) error {
		c := Hosts([]string{host}, testProcess(), s, nil)
		defer c.Close(t.Context(), Ending{})
		_, err := c.Connect(t.Context())
		return err
	}
	must(t, os.WriteFile(filepath.Join(home, "a.down"), nil, 0o644))
	wantUnreachable(t, connect("a:2222"), "a:2222: cannot log in: No route to host: check that ssh -p 2222 a works")
	s.Network = "eth0"
	wantError(t, connect("b"), "b: cannot start a node: PARLEY_NETWORK=eth0 is not a subnet")

	writeScript(t, home, "ssh", `printf '1\n2\nparley: 3\n\n4\n%s\n' "$*" >&2; exit 3`)
	err := connect("a:22")
	wantError(t, err, "a:22: cannot log in: 2 3 4 -T -o BatchMode=yes -o ControlMaster=no -o ClearAllForwardings=yes "+
		"-o RemoteCommand=none -p 22 -- a sh (exit status 3)")
	same(t, "a host that answers is unreachable", errors.Is(err, client.ErrUnreachable), false)
	writeScript(t, home, "ssh", "exec sleep 60")
	s.Within = 10 * time.Millisecond
	wantUnreachable(t, connect("a"), "no answer within 10ms")
	t.Setenv("PATH", t.TempDir())
	wantInvalid(t, connect("a"), "needs the OpenSSH client")
}

func TestInstall(t *testing.T) {
	home, source := localHosts(t), t.TempDir()
	writeScript(t, source, "parley", `echo parley 1.2; echo "$0 $1" >"$HOME/ran"; echo `+marker+`ready`)
	file, err := os.Open(filepath.Join(source, "parley"))
	must(t, err)
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	p := &program{File: file, size: size, hash: "abc", version: "1.2"}
	settings := Settings{DataDir: filepath.Join(home, dataDir), Program: source}
	process, warned := recordWarnings()
	run := func() error {
		s, err := openShell("a", time.Minute)
		must(t, err)
		defer s.end(time.Minute)
		return p.run(s, settings, process.Warn)
	}
	wantRun := func(path string, copies int) {
		t.Helper()
		must(t, run())
		ran, _ := os.ReadFile(filepath.Join(home, "ran"))
		same(t, "the command", string(ran), path+" member\n")
		same(t, "copies so far", warned("copying this build"), copies)
	}
	cache := filepath.Join(home, ".cache/parley-data/programs")
	must(t, os.MkdirAll(cache, 0o700))
	for name, days := range map[string]int{"old": 32, "recent": 29} {
		writeScript(t, cache, name, "")
		must(t, os.Chtimes(filepath.Join(cache, name), time.Time{}, time.Now().AddDate(0, 0, -days)))
	}
	wantRun(cache+"/parley-abc", 1)
	wantRun(cache+"/parley-abc", 1)
	same(t, "the cache", entries(cache), []string{"parley-abc", "recent"})
	t.Setenv("XDG_CACHE_HOME", os.DevNull)
	wantRun(fmt.Sprintf("%s/parley-programs-%d/parley-abc", settings.DataDir, os.Geteuid()), 2)
	writeScript(t, home, "mkdir", "exit 1")
	wantError(t, run(), "another user's: /dev/null/parley-data/programs ")

	writeScript(t, home, "uname", `[ $1 = -s ] && echo Plan9 || echo aarch64`)
	wantRun(file.Name(), 2)
	p.version = "1.3"
	err = run()
	wantInvalid(t, err, "a is plan9/arm64")
	wantError(t, err, "It has parley 1.2 in "+source+": install parley 1.3")
}

func TestEachStopsAtTheFirstFailure(t *testing.T) {
	hosts, failure := make([]*host, 20), errors.New("failure")
	hosts[7] = new(host) // the last of the first eight, which run together
	calls := make(chan bool, len(hosts))
	limited, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := each(limited, hosts, func(ctx context.Context, h *host) error {
		calls <- true
		if h != nil {
			return failure
		}
		<-ctx.Done()
		return nil
	})
	if err != failure || len(calls) > 8 {
		t.Errorf("got %v after %d calls", err, len(calls))
	}
	cancel()
	same(t, "after cancelling", each(limited, hosts, nil), context.Canceled)
}

func wantMembers(t *testing.T, cl *client.Client, nodes ...string) {
	t.Helper()
	status, err := cl.Status(t.Context(), "")
	must(t, err)
	var got []string
	for _, m := range status.GetMembers() {
		got = append(got, m.GetNode())
		same(t, m.GetNode()+" coordinates", slices.Contains(m.GetRoles(), "coordinator"), m.GetNode() == nodes[0])
	}
	same(t, "members", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(nodes)))
	same(t, "the client knows of the launch", cl.Launched, true)
}
