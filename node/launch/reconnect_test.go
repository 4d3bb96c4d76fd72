package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/yamux"

	"parley/node/client"
)

// site is a launch on the hosts a and b. Each login runs the real ssh, with the real sshd as its ProxyCommand.
type site struct {
	*hostCluster
	t      *testing.T
	dir    string
	client *client.Client
	loss   chan error
}

// siteScript sets up the keys, and an ssh that fails while the file HOST.down exists. It writes its ID to HOST.pid.
// The hosts have no cache directory, so the program goes to their data directory. They already have it there.
const siteScript = `mkdir -p /run/sshd; ssh-keygen -q -t ed25519 -N '' -f key
cat >sshd_config <<END
HostKey $PWD/key
AuthorizedKeysFile $PWD/key.pub
SetEnv HOME=/dev/null TMPDIR=$PWD GORACE=atexit_sleep_ms=0 $1
StrictModes no
UsePAM yes
END
cat >ssh <<END
#!/bin/sh
for word; do host=\$last; last=\$word; done
[ -e $PWD/\$host.down ] && exit 255
echo \$\$ >$PWD/\$host.pid
exec $(command -v ssh) -F none -i $PWD/key -o IdentityAgent=none -o KexAlgorithms=curve25519-sha256 \
  -o "KnownHostsCommand=/bin/echo %H $(cat key.pub)" -o UserKnownHostsFile=none \
  -o "ProxyCommand=/usr/sbin/sshd -i -f $PWD/sshd_config" "\$@"
END
chmod +x ssh; mkdir -p "$2/parley-programs-0"; ln -s "$3" "$2/parley-programs-0/parley-$4"`

// dataDir is a name that needs quoting.
const dataDir = `it's $data`

// onSite runs a test with a connected launch. timeouts sets those of the hosts: see TestMain.
func onSite(t *testing.T, timeouts string, test func(*site)) {
	if testing.Short() {
		t.Skip("waits for the timeouts of real outages")
	}
	if _, err := os.Stat("/usr/sbin/sshd"); err != nil {
		t.Skip("needs sshd (Debian's openssh-server)")
	}
	if !isolated(t, twoNetworks) {
		return
	}
	s := &site{t: t, dir: t.TempDir(), loss: make(chan error, 1)}
	program, err := openProgram("")
	s.must(err)
	setup := exec.Command("sh", "-ec", siteScript, "-", timeouts, dataDir, program.Name(), program.hash)
	setup.Dir, setup.Stderr = s.dir, os.Stderr
	s.must(setup.Run())
	t.Setenv("PATH", s.dir+":"+os.Getenv("PATH"))
	settings := Settings{Within: time.Minute, DataDir: filepath.Join(s.dir, dataDir)}
	s.hostCluster = Hosts([]string{"a", "b"}, testProcess(), settings, func(err error) { s.loss <- err }).(*hostCluster)
	s.client, err = s.Connect(t.Context())
	s.must(err)
	test(s)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// block makes logins to some hosts fail.
func (s *site) block(hosts ...string) {
	for _, host := range hosts {
		s.must(os.WriteFile(filepath.Join(s.dir, host+".down"), nil, 0o644))
	}
}

// signal sends a signal to the ssh of both hosts.
func (s *site) signal(signal syscall.Signal) {
	for _, h := range s.hosts {
		text, _ := os.ReadFile(filepath.Join(s.dir, h.name+".pid"))
		pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
		s.must(err)
		s.must(syscall.Kill(pid, signal))
	}
}

// goOffline silences the connections, and then ends them, as ServerAliveInterval and ClientAliveInterval do.
func (s *site) goOffline() {
	s.block("a", "b")
	s.signal(syscall.SIGSTOP)
	time.Sleep(2 * quietTime) // the length of the silence
	s.signal(syscall.SIGKILL)
}

// attachUnknown attaches a shell that the cluster does not know of, and so does not replace when it ends.
func (s *site) attachUnknown(h *host) *shell {
	shell, err := openShell("unknown", time.Minute)
	s.must(err)
	_, err = shell.ask(strings.NewReader(h.script))
	s.must(err)
	return shell
}

func (s *site) awaitClean() {
	s.t.Helper()
	eventually(s.t, "the hosts have removed their directories", func() bool {
		left, _ := filepath.Glob(filepath.Join(s.settings.DataDir, "parley-member-*"))
		return len(left) == 0
	})
}

func (s *site) awaitLoss(reason string) {
	s.t.Helper()
	eventually(s.t, "the first host is reported lost", func() bool { return len(s.loss) > 0 })
	if err := <-s.loss; !errors.Is(err, client.ErrUnreachable) || !strings.Contains(err.Error(), reason) || s.offline() {
		s.t.Errorf("got %v, want %q; the client keeps waiting: %v", err, reason, s.offline())
	}
}

// TestReconnect: the hosts use the address that works, and a call that is made during an outage finds the same members.
func TestReconnect(t *testing.T) {
	onSite(t, "OUTAGE=1h CLOSED=0s", func(s *site) {
		if address := s.hosts[0].address; !strings.HasPrefix(address, "10.2.0.1:") {
			t.Errorf("the first host is at %s", address)
		}
		s.attachUnknown(s.hosts[0]).end(time.Minute) // a login that arrives late must not end the host
		s.goOffline()
		time.AfterFunc(2*hangupDelay, func() { os.Remove(filepath.Join(s.dir, "a.down")) })
		status, err := s.client.Status(t.Context(), "")
		if members := fmt.Sprint(status.GetMembers()); !strings.Contains(members, s.hosts[0].node) {
			t.Fatalf("got %v and the members %s", err, members)
		}
		s.must(os.Remove(filepath.Join(s.dir, "b.down"))) // Close has to reconnect to end this one
		s.Close(context.Background(), Ending{})
		s.awaitClean()
	})
}

// TestOutageTooLong: both sides give up.
func TestOutageTooLong(t *testing.T) {
	if os.Getenv(isolatedVariable) != "" { // this process runs no other test
		outageTimeout = time.Second
	}
	onSite(t, "OUTAGE=1s CLOSED=1h", func(s *site) {
		s.goOffline()
		s.awaitLoss("out of reach for 1s")
		s.awaitClean()
	})
}

// TestCommandKilled: a host ends promptly if ssh outlives the pipes of its command.
func TestCommandKilled(t *testing.T) {
	onSite(t, "OUTAGE=1h CLOSED=1h", func(s *site) {
		for _, h := range s.hosts {
			last := s.attachUnknown(h)
			_, err := newLink(yamux.Client, last, last, true).call(t.Context(), request{Action: switchAction})
			s.must(err)
			last.output.Close()
			last.input.Close()
		}
		s.awaitClean()
	})
}

// TestFirstHostLost: the command does not wait for a host that another one cannot reach either.
func TestFirstHostLost(t *testing.T) {
	onSite(t, "OUTAGE=1h CLOSED=1h", func(s *site) {
		s.block("a")
		s.hosts[0].link.Load().call(t.Context(), request{Action: endAction})
		s.awaitLoss("b does not reach it either")
		s.Close(context.Background(), Ending{})
		s.awaitClean()
	})
}
