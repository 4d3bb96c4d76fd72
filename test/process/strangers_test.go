package process

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// stranger sends what somebody without a token can send to a node, chosen by random numbers.
type stranger struct {
	*rand.Rand
	node *agentProcess
}

// bytes returns up to n random bytes, or a damaged piece of something that a member would send.
func (s *stranger) bytes(n int) []byte {
	known := []string{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", `{"secret":"AAAA","public":"AAAA","node":"a:1"}`, "\xf4\x06parley\x00\x82", "\xf4\x06parley\x01"}
	b := make([]byte, s.IntN(n))
	for i := range b {
		b[i] = byte(s.Uint32())
	}
	return append([]byte(known[s.IntN(len(known))]), b...)
}

// visit connects once, says something, and goes away in one way or another.
func (s *stranger) visit() {
	d := net.Dialer{Timeout: time.Second}
	network, address := "tcp", s.node.Bind
	switch s.IntN(4) {
	case 0:
		address = s.node.Gossip
	case 1:
		network, address = "udp", s.node.Gossip
	}
	c, err := d.Dial(network, address)
	if err != nil {
		return
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(time.Duration(1+s.IntN(200)) * time.Millisecond))
	if address == s.node.Bind && s.IntN(2) == 0 {
		c = tls.Client(c, &tls.Config{InsecureSkipVerify: true, NextProtos: [][]string{nil, {"h2"}, {"parley-keys/1"}}[s.IntN(3)]})
	}
	if _, err := c.Write(s.bytes(4 << 10)); err == nil {
		_, _ = c.Read(make([]byte, 4<<10))
	}
}

// memoryOf returns the memory and the open files of a process.
func memoryOf(t *testing.T, pid int) (bytes, files int) {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Skip("there is no /proc here")
	}
	_, rest, _ := strings.Cut(string(text), "VmRSS:")
	kilobytes, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	if err != nil {
		t.Fatal(err)
	}
	return kilobytes << 10, len(open)
}

// TestStrangers: whatever people without a token send, a node does not end, does not grow, and trains
// the same model. PARLEY_STRANGERS=1h has them go on for that long.
func TestStrangers(t *testing.T) {
	skipIfShort(t)
	p := newPlace(t)
	n := startNode(t, "--secure", "--data-dir", p.path("node"))
	admin := "@" + filepath.Join(p.path("node"), "security/admin.token")
	train := func() { p.ok("train", "job.yaml", "--force", "--cluster", n.Bind, "--token", admin) }
	train()
	want := p.report("out").ModelSHA256
	long := 3 * time.Second
	if d, err := time.ParseDuration(os.Getenv("PARLEY_STRANGERS")); err == nil {
		long = d
	}
	_, idleFiles := memoryOf(t, n.cmd.Process.Pid)
	visit := func(long time.Duration) {
		var group sync.WaitGroup
		for i := range 16 {
			group.Go(func() {
				s := &stranger{rand.New(rand.NewPCG(uint64(i), uint64(long))), n}
				for began := time.Now(); time.Since(began) < long; {
					s.visit()
				}
			})
		}
		group.Wait()
		eventually(t, "the node closes the connections of strangers", func() bool {
			_, open := memoryOf(t, n.cmd.Process.Pid)
			return open <= idleFiles+4
		})
	}
	visit(long / 3)
	before, files := memoryOf(t, n.cmd.Process.Pid)
	visit(long)
	after, open := memoryOf(t, n.cmd.Process.Pid)
	t.Logf("memory %d and %d MB, %d and %d files", before>>20, after>>20, files, open)
	if after > before+before/4+16<<20 || open > files+8 {
		t.Errorf("the node has grown from %d to %d MB, and from %d to %d files", before>>20, after>>20, files, open)
	}
	if train(); p.report("out").ModelSHA256 != want {
		t.Error("the model has changed")
	}
	if log := n.errOut.String(); strings.Contains(log, "panic") || len(log) > 1<<20 || !bytes.Contains([]byte(log), []byte("rejected a connection")) {
		t.Errorf("the log has %d bytes:\n%.5000s", len(log), log)
	}
}
