package process

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// sshHosts is a real OpenSSH server on loopback, which the commands of a place reach under several names. Each name
// has its own temporary directory, and all share a cache.
//
//	host1 to host3   ordinary hosts
//	blind1, blind2   hosts that do not see the place, where mount namespaces are available
//	foreign          a host that claims to be another platform
//	changed          a host with another key than the known one
//	closed           a host that refuses the connection
type sshHosts struct {
	*place
	dir string
}

var sshNames = []string{"host1", "host2", "host3", "blind1", "blind2", "foreign", "changed", "closed"}

// startSSHD starts the server, and returns a function that makes a place with hosts of its own on it.
func startSSHD(t *testing.T) func(*testing.T) *sshHosts {
	const sshd = "/usr/sbin/sshd"
	ssh, missing := exec.LookPath("ssh")
	if _, err := os.Stat(sshd); err != nil || missing != nil || runtime.GOOS != "linux" {
		t.Skip("needs Linux with ssh and sshd (Debian's openssh-server)")
	}
	os.MkdirAll("/run/sshd", 0o755) // needed only as root
	server := &place{t: t, dir: t.TempDir()}
	for _, key := range []string{"host", "user"} {
		if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", server.path(key)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	l.Close()
	server.write("known", "right "+server.read("host.pub")+"wrong "+server.read("user.pub"))
	server.write("login", `echo "Welcome. A login script has printed this."
export PATH=$FIRST_PATH$PATH
[ -z "$HIDE" ] || exec unshare -rm sh -c 'mount -t tmpfs none "$HIDE" && exec $SSH_ORIGINAL_COMMAND'
exec $SSH_ORIGINAL_COMMAND`)
	server.write("foreign/uname", "#!/bin/sh\necho Plan9\n")
	os.Chmod(server.path("foreign/uname"), 0o755)
	// Forwarding is off, as on many clusters. HOME keeps the login scripts of this machine's user out.
	server.write("sshd_config", fmt.Sprintf(`ListenAddress 127.0.0.1:%d
HostKey %[2]s/host
AuthorizedKeysFile %[2]s/user.pub
ForceCommand exec sh %[2]s/login
SetEnv HOME=%[2]s XDG_CACHE_HOME=%[2]s/cache GORACE=atexit_sleep_ms=0
AcceptEnv TMPDIR HIDE FIRST_PATH
DisableForwarding yes
MaxStartups 100
PidFile none
StrictModes no
UsePAM yes
`, port, server.dir))
	if os.Geteuid() != 0 { // PAM lets root in although its password is locked, and works only for root
		server.write("sshd_config", strings.Replace(server.read("sshd_config"), "UsePAM yes", "UsePAM no", 1))
	}
	daemon := exec.Command(sshd, "-D", "-e", "-f", server.path("sshd_config"))
	daemon.SysProcAttr = diesWithTests()
	says(t, startCommand(t, daemon), "Server listening")

	return func(t *testing.T) *sshHosts {
		h := &sshHosts{newPlace(t), t.TempDir()}
		own := &place{t: t, dir: h.dir}
		config := "Host changed\n HostKeyAlias wrong\nHost closed\n Port 1\n"
		for _, name := range sshNames {
			os.Mkdir(own.path(name), 0o755)
			config += fmt.Sprintf("Host %s\n SetEnv TMPDIR=%s", name, own.path(name))
			if strings.HasPrefix(name, "blind") {
				config += " HIDE=" + h.place.dir
			} else if name == "foreign" {
				config += " FIRST_PATH=" + server.path("foreign") + ":"
			}
			config += "\n"
		}
		own.write("config", config+fmt.Sprintf(`Host *
 HostName 127.0.0.1
 Port %d
 HostKeyAlias right
 IdentityFile %[2]s/user
 IdentitiesOnly yes
 IdentityAgent none
 UserKnownHostsFile %[2]s/known
 GlobalKnownHostsFile /dev/null
 KexAlgorithms curve25519-sha256
`, port, server.dir))
		own.write("bin/ssh", fmt.Sprintf("#!/bin/sh\nexec %s -F %s \"$@\"\n", ssh, own.path("config")))
		os.Chmod(own.path("bin/ssh"), 0o755)
		h.env = []string{"PATH=" + own.path("bin") + ":" + os.Getenv("PATH")}
		return h
	}
}

// processes returns the processes whose file in /proc contains all the given parts.
func processes(file string, parts ...string) (pids []int) {
	paths, _ := filepath.Glob("/proc/[0-9]*/" + file)
	for _, path := range paths {
		text, _ := os.ReadFile(path)
		matches := true
		for _, part := range parts {
			matches = matches && strings.Contains(string(text), part)
		}
		if pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path))); matches {
			pids = append(pids, pid)
		}
	}
	return pids
}

// signalNode sends a signal to the node on a host. The other process there is the shell that cleans up after it.
func (h *sshHosts) signalNode(name string, s syscall.Signal) {
	for _, pid := range processes("environ", "TMPDIR="+filepath.Join(h.dir, name)+"\x00") {
		if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); strings.HasSuffix(string(command), "\x00member\x00") {
			syscall.Kill(pid, s)
			return
		}
	}
	h.t.Fatalf("no node runs on %s", name)
}

// clean reports whether no host has a process or a temporary file.
func (h *sshHosts) clean() bool {
	for _, name := range sshNames {
		if !isEmpty(filepath.Join(h.dir, name)) {
			return false
		}
	}
	return len(processes("environ", "TMPDIR="+h.dir+"/")) == 0
}

// ends waits for a command, which must have an exit code, say something, and leave the hosts clean.
func (h *sshHosts) ends(b *background, code int, says ...string) outcome {
	h.t.Helper()
	o := rankProcess{b, h.place}.ends(code, says...)
	eventually(h.t, "the hosts are clean", h.clean)
	return o
}

func TestSSH(t *testing.T) {
	longTest(t)
	newHosts := startSSHD(t)
	h := newHosts(t)
	h.ends(h.start("train", "job.yaml", "--hosts", "host1"), exitDone, "copying this build")
	run := func(name string, test func(*testing.T, *sshHosts)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newHosts(t))
		})
	}

	run("without a shared disk", func(t *testing.T, h *sshHosts) {
		if err := exec.Command("unshare", "-rm", "true").Run(); err != nil {
			t.Skipf("mount namespaces are not available: %v", err)
		}
		const data, output = `a "b" $(touch x) 'c'.svm`, "-o u; t"
		h.write(data, smallData())
		h.write("hosts", "blind1 # the first\n\nblind2\n")
		h.ok("train", "job.yaml", "output=alone")
		other := h.start("train", "job.yaml", "--hosts", "blind2,blind1", "--resume") // two jobs on the same hosts
		b := h.start("train", "job.yaml", "data.train.path="+strconv.Quote(data), "output="+strconv.Quote(output), "--hosts", "@hosts")
		waitFor(t, other, patience)
		if o := h.ends(b, exitDone, "uploaded"); strings.Contains(o.stderr, "copying") {
			t.Errorf("the hosts have the build already:\n%s", o.stderr)
		}
		h.ends(other, exitDone, "starts from scratch")
		h.sameModel(output, "alone")
		h.sameModel("out", "alone")
		// The command keeps a checkpoint, and sends it to other hosts.
		th := newThrottle(t)
		b = h.start(th.flags(append(slowJob, "output=last", "--hosts", "blind2")...)...)
		says(t, b, "has a copy of the checkpoint")
		b.send(t, syscall.SIGINT)
		h.ends(b, exitInterrupted, "its last checkpoint is at round")
		b = h.start(th.flags(append(slowJob, "--resume", "output=last", "--hosts", "blind1,blind2,blind2,blind2")...)...)
		says(t, b, "resumes from the checkpoint")
		// The first host must have a copy of the upload, or losing two other hosts could end the job.
		if copies, _ := filepath.Glob(h.dir + "/blind1/*/upload-store/[0-9a-f]*-*"); len(copies) != 1 {
			t.Errorf("the first host has the uploads %q", copies)
		}
		th.release()
		h.ends(b, exitDone)
		h.ends(h.start("predict", "out", "train.svm", "--out", "scores.txt", "--hosts", "@hosts"), exitDone)
		if got, want := h.read("scores.txt"), h.ok("predict", "out", "train.svm"); got != want {
			t.Errorf("predictions:\n%swant\n%s", got, want)
		}
	})

	run("failures", func(t *testing.T, h *sshHosts) {
		th := newThrottle(t)
		h.ok(append(slowJob, "output=alone")...)
		start := func(hosts, awaited string) *background {
			b := h.start(th.flags(append(slowJob, "--resume", "--hosts", hosts)...)...)
			says(t, b, awaited)
			awaitEpoch(t, b)
			return b
		}
		b := start("host1,host2", "starts from scratch")
		b.send(t, syscall.SIGINT)
		h.ends(b, exitInterrupted, "its last checkpoint is at round", "--hosts host1,host2")
		b = start("host1,host2", "resumes from the checkpoint")
		b.send(t, syscall.SIGKILL)
		eventually(t, "the hosts are clean after the command was killed", h.clean)
		b = start("host1,host2", "resumes from the checkpoint")
		h.signalNode("host1", syscall.SIGKILL)
		h.ends(b, exitUnreachable, "the connection to host1 has ended", "--resume")
		b = start("host2,host1,host3", "resumes from the checkpoint")
		h.signalNode("host1", syscall.SIGKILL)
		says(t, b, "the connection to host1 has ended: the job continues")
		h.signalNode("host3", syscall.SIGTERM) // the notice that a spot instance gets
		says(t, b, "the connection to host3 has ended: the job continues")
		th.release()
		h.ends(b, exitDone, "is draining")
		h.sameModel("out", "alone")
	})

	run("a silent connection", func(t *testing.T, h *sshHosts) {
		th := newThrottle(t)
		h.ok(append(slowJob, "output=alone")...)
		b := h.start(th.flags(append(slowJob, "--hosts", "host1,host2")...)...)
		awaitEpoch(t, b)
		for _, pid := range processes("cmdline", h.dir+"/config") {
			syscall.Kill(pid, syscall.SIGSTOP)
		}
		th.release() // the job ends while the command is cut off
		h.ends(b, exitDone, "reconnected to host1")
		h.sameModel("out", "alone")
		if left := processes("cmdline", h.dir+"/config"); len(left) > 0 {
			t.Errorf("ssh is still running: %v", left)
		}
	})

	run("errors", func(t *testing.T, h *sshHosts) {
		train := func(more ...string) *background {
			return h.start(append([]string{"train", "job.yaml", "--hosts"}, more...)...)
		}
		h.write("closed", "host1\n")
		h.ends(train("closed"), exitUnreachable, "write --hosts @closed")
		h.ends(train("host1,closed"), exitUnreachable, "closed: cannot log in", "Connection refused")
		h.ends(train("host1,changed"), exitUnreachable, "changed: cannot log in", "Host key verification failed")
		h.ends(train("host1,foreign"), exitUsage, "foreign is plan9/plan9", "install parley "+parleyVersion())
		h.ends(train("host1", "--data-dir", "/dev/null/full"), exitFailed, "host1: cannot start a node", "--data-dir")
		h.ends(train("host1,host2", "data.train.path=none.svm"), exitUsage, "none.svm")
		h.ends(train("host1,-oProxyCommand=touch x"), exitUsage, `"-oProxyCommand=touch x" is not a host`)
		h.ends(train("host1", "--ports", "7700"), exitUsage, "not a range of at least two ports")
		h.ends(train("host1", "--detach"), exitUsage, "--detach needs a standing cluster")
		silent, err := net.Listen("tcp", "127.0.0.1:0") // it accepts connections, but never answers
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		h.ends(train(silent.Addr().String(), "--connect-within", "1s"), exitUnreachable, silent.Addr().String()+": cannot log in: no answer within 1s")
	})
}
