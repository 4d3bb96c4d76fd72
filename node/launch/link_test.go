package launch

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/sys/unix"

	"parley/internal/net/pki"
)

// linkTo returns a new link to a host that is served in this process.
func linkTo(t *testing.T, h *hostServer) *link {
	near, far := net.Pipe()
	go h.serve(far, far, unix.Stderr)
	input := bufio.NewReader(near)
	greeting, _ := input.ReadString('\n')
	same(t, "the greeting", greeting, marker+"ready\n")
	l := newLink(yamux.Client, input, near, false)
	t.Cleanup(func() { l.Close() })
	return l
}

func newHostServer(t *testing.T) *hostServer {
	h := &hostServer{process: testProcess()}
	h.life, h.end = context.WithCancelCause(t.Context())
	return h
}

func TestHostAnswersRequests(t *testing.T) {
	t.Setenv("SSH_CONNECTION", "127.0.0.3 50000 127.0.0.2 22")
	h, s := newHostServer(t), loopback(t)
	l := linkTo(t, h)
	ask := func(r request) reply {
		r.Settings, r.Name, r.Secret = s, "a", "secret"
		answer, err := l.call(t.Context(), r)
		must(t, err)
		return answer
	}
	same(t, "the offer", ask(request{Action: offerAction}).Addresses[:2], []string{"127.0.0.2", "127.0.0.1"})
	same(t, "before the start", ask(request{Action: lingerAction}), reply{Error: "no node runs"})
	ask(request{Action: startAction, Address: "127.0.0.1"})
	started := ask(request{Action: startAction, Address: "127.0.0.1"})
	defer h.member.Load().close()
	same(t, "directories after a second start", len(entries(s.DataDir)), 1)
	same(t, "reaching the member", ask(request{Action: reachAction, Address: started.Address}), reply{})

	c := &hostCluster{settings: s, process: h.process, hosts: []*host{{node: started.Node, address: started.Address}}}
	c.hosts[0].name = "a"
	c.hosts[0].link.Store(l)
	ca, err := pki.Derive("secret", "")
	must(t, err)
	cl, err := c.newClient(t.Context(), ca)
	must(t, err)
	wantMembers(t, cl, started.Node)
	cl.Close()
	c.hosts, c.settings.Within = append(c.hosts, &host{name: "b", node: "b"}), 0
	_, err = c.newClient(t.Context(), ca)
	wantUnreachable(t, err, ", b did not join a at "+started.Address)

	same(t, "the host has ended", h.life.Err(), nil)
	ask(request{Action: endAction})
	eventually(t, "the host ends", func() bool { return context.Cause(h.life) == errDone })
}

func TestHostOutlastsItsLinkOnlyIfAsked(t *testing.T) {
	t.Parallel()
	h := newHostServer(t)
	linkTo(t, h).Close()
	eventually(t, "a host that does not linger ends", func() bool { return context.Cause(h.life) == errDone })

	h = newHostServer(t)
	h.lingers.Store(true)
	first, second := linkTo(t, h), linkTo(t, h)
	first.call(t.Context(), request{Action: switchAction})
	second.call(t.Context(), request{Action: switchAction})
	first.Close()
	linkTo(t, h).Close()
	time.Sleep(hangupDelay) // if those links counted, the host would end this much too early
	began := time.Now()
	second.Close()
	eventually(t, "the host gives up", func() bool { return context.Cause(h.life) == errAbandoned })
	same(t, "it has waited after the last link", time.Since(began) >= hangupDelay+killedTimeout, true)
}

func TestLinkState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &link{input: strings.NewReader(strings.Repeat("x", 12)), heard: time.Now()}
		step := func(pause time.Duration, wantUnsteady, wantHungUp bool) {
			t.Helper()
			time.Sleep(pause)
			before, _ := l.state()
			l.Read([]byte{0})
			after, hungUp := l.state()
			same(t, "the state", []bool{before, after, hungUp}, []bool{wantUnsteady, wantUnsteady, wantHungUp})
		}
		step(quietTime, false, false)
		step(quietTime+1, true, false)
		for range recoveryTime/quietTime - 1 {
			step(quietTime, true, false)
		}
		step(quietTime, false, false)
		same(t, "patience while the input is open", patienceAfter(l), outageTimeout)
		step(0, false, true)
		same(t, "patience after the command was killed", patienceAfter(l), killedTimeout)
		defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
		os.Stderr = nil // writes fail, as when ssh is gone
		same(t, "patience after a working link", patienceAfter(l), closedTimeout)
		time.Sleep(quietTime)
		same(t, "patience after a silent link", patienceAfter(l), outageTimeout)
	})
}

// scriptedHost returns a host whose replies come from a function.
func scriptedHost(t *testing.T, name string, answer func(request) reply) *host {
	near, far := net.Pipe()
	go newLink(yamux.Server, far, far, false).serve(func(r request, _ io.Reader, stream io.Writer) {
		json.NewEncoder(stream).Encode(answer(r))
	})
	h := &host{name: name, address: name}
	h.link.Store(newLink(yamux.Client, near, near, false))
	t.Cleanup(func() { h.link.Load().Close() })
	return h
}

// The hosts only pretend to reach each other. Network 1 is blocked in one direction and network 2 in the other, and
// network 3 loses one attempt.
func TestStartTriesEachAddress(t *testing.T) {
	failures, secrets := map[string]int{"a1": 99, "b2": 99, "a3": 1}, map[string]bool{}
	offer := []string{"1", "2", "3", "4"}
	answer := func(r request) reply {
		if r.Action == startAction {
			secrets[r.Secret] = true
		}
		if failures[r.Address] > 0 {
			failures[r.Address]--
			return reply{Error: "blocked"}
		}
		return reply{Addresses: offer, Address: r.Name + r.Address, Node: "joins " + r.First}
	}
	a, b := scriptedHost(t, "a", answer), scriptedHost(t, "b", answer)
	c := &hostCluster{settings: loopback(t), hosts: []*host{a, b}}
	_, err := c.startMembers(t.Context())
	must(t, err)
	same(t, "the members", []string{a.address, a.node, b.address, b.node}, []string{"a3", "joins ", "b3", "joins a3"})
	same(t, "secrets", len(secrets), 3)
	offer = offer[:2]
	_, err = c.startMembers(t.Context())
	wantError(t, err, "b: cannot reach a: blocked; a: cannot reach b: blocked. The machines must")
	failures["1"] = 1
	_, err = c.startMembers(t.Context())
	same(t, "a failure that is not the network's", err.Error(), "a: cannot start a node: blocked")
}

func TestWitnessMustMissTwiceInARow(t *testing.T) {
	t.Parallel()
	asked := 0
	a, b := scriptedHost(t, "a", nil), scriptedHost(t, "b", nil)
	c := &hostCluster{hosts: []*host{a, b, scriptedHost(t, "c", func(r request) reply {
		if asked++; asked == 2 || r.Address != "a" {
			return reply{}
		}
		return reply{Error: "missed"}
	})}}
	same(t, "offline with steady links", c.offline(), false)
	b.link.Load().Close()
	same(t, "offline with a closed link", c.offline(), true)
	c.impatient.Store(true)
	same(t, "offline after an interrupt", c.offline(), false)
	c.impatient.Store(false)
	b.gone.Store(true)
	same(t, "offline once the host is given up", c.offline(), false)

	ctx, lost := context.WithCancelCause(t.Context())
	defer time.AfterFunc(time.Minute, func() { lost(nil) }).Stop()
	c.askWitnesses(ctx, a, time.Millisecond, lost)
	wantError(t, context.Cause(ctx), "c does not reach it either")
	same(t, "questions", asked, 4)
}
