package launch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/node"
)

type followed struct {
	end Ending
	err error
}

// follow starts another rank of a launch, and returns a function that waits for its result.
func follow(ctx context.Context, t *testing.T, r Rank, number int, secret Secret, s Settings) func() followed {
	result := make(chan followed, 1)
	r.Number = number
	go func() {
		end, err := Follow(ctx, r, secret, testProcess(), s)
		result <- followed{end, err}
	}()
	return func() followed {
		t.Helper()
		eventually(t, "the rank ends", func() bool { return len(result) > 0 })
		return <-result
	}
}

func lead(t *testing.T, size int, secret Secret, s Settings) *leader {
	c, err := Lead(t.Context(), Rank{Size: size, Host: "127.0.0.1", Port: freePort(t)}, secret, testProcess(), s)
	must(t, err)
	return c.(*leader)
}

func TestRanksJoinAndEndTogether(t *testing.T) {
	t.Parallel()
	ctx, s, parent := t.Context(), loopback(t), t.TempDir()
	secret := Secret{Dir: filepath.Join(parent, "out")}
	l := lead(t, 3, secret, s)
	one := follow(ctx, t, Rank{Size: 3, Port: l.rank.Port}, 1, secret, s) // it finds the host beside the secret
	two := follow(ctx, t, l.rank, 2, secret, s)
	cl, err := l.Connect(ctx)
	must(t, err)
	nodes, arrived := l.attending()
	wantMembers(t, cl, nodes...)
	cl.Close()
	same(t, "arrivals", arrived, 2)

	brief, larger := s, l.rank
	brief.Within, larger.Size = 0, 4
	wantUnreachable(t, follow(ctx, t, l.rank, 2, secret, brief)().err, nodes[2]+" has this rank already")
	wantInvalid(t, follow(ctx, t, larger, 1, secret, s)().err, "it counts 4 ranks")
	wantInvalid(t, follow(ctx, t, l.rank, 1, Secret{Text: "other"}, s)().err, "has another secret")
	wantInvalid(t, follow(ctx, t, l.rank, 1, Secret{}, s)().err, "needs a secret")
	_, err = Lead(ctx, l.rank, Secret{}, testProcess(), s)
	wantInvalid(t, err, "needs a secret")
	_, err = Lead(ctx, l.rank, secret, testProcess(), s)
	wantInvalid(t, err, "port "+l.rank.Port+" is in use")
	same(t, "secrets of the running launch", len(entries(secret.Dir)), 1)
	after, _ := l.attending()
	same(t, "the ranks after those attempts", after, nodes)

	l.Close(ctx, Ending{3, "bad \xff"})
	same(t, "rank 1", one(), followed{end: Ending{3, "bad ?"}})
	same(t, "rank 2", two(), followed{end: Ending{3, "bad ?"}})
	same(t, "what is left", append(entries(parent), entries(s.DataDir)...), nil)
}

func TestLateRankLearnsTheEnding(t *testing.T) {
	t.Parallel()
	s, secret := loopback(t), Secret{Text: "secret"}
	l := lead(t, 2, secret, s)
	late, began := follow(t.Context(), t, l.rank, 1, secret, s), time.Now()
	l.Close(t.Context(), Ending{Message: "finished"})
	same(t, "rank 1", late(), followed{end: Ending{Message: "finished"}})
	same(t, "Close returns once all have come", time.Since(began) < s.Within, true)
}

func TestRanksThatAreMissingOrLeave(t *testing.T) {
	t.Parallel()
	s, secret := loopback(t), Secret{Text: "secret"}
	l := lead(t, 3, secret, s)
	l.within = 0
	_, err := l.Connect(t.Context())
	wantUnreachable(t, err, "rank 2 of 3 ranks did not join rank 0")

	interrupted, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	one, two := follow(interrupted, t, l.rank, 1, secret, s), follow(t.Context(), t, l.rank, 2, secret, s)
	l.within = s.Within
	cl, err := l.Connect(t.Context())
	must(t, err)
	cl.Close()
	interrupt()
	same(t, "an interrupted rank", one(), followed{err: context.Canceled})
	eventually(t, "its number is free again", func() bool {
		nodes, _ := l.attending()
		return nodes[1] == "" && nodes[2] != ""
	})
	l.member.close()
	wantUnreachable(t, two().err, "has lost rank 0")
}

func TestElectionWaitsForEveryRank(t *testing.T) {
	t.Parallel()
	ca, err := pki.Derive("secret", "")
	must(t, err)
	network, err := adminNetwork(t.Context(), ca)
	must(t, err)
	l := &leader{rank: Rank{Size: 3}, process: testProcess(), ca: ca}
	candidates := []string{"127.0.0.2", "127.0.0.1"}
	_, err = l.electAddress(t.Context(), candidates, []string{"0"})
	wantUnreachable(t, err, "rank 2 of 3 ranks did not join")

	l.within = time.Minute
	port, elected := freePort(t), make(chan string, 1)
	go func() {
		address, err := l.electAddress(t.Context(), candidates, []string{port})
		elected <- fmt.Sprint(address, " ", err)
	}()
	vote := func(number, size int) ([]string, error) {
		f := &follower{rank: Rank{Number: number, Size: size, Port: port}}
		f.addHosts("127.0.0.1", "")
		_, err := f.locate(t.Context(), network)
		return f.hosts, err
	}
	eventually(t, "a rank of another size is refused", func() bool {
		_, err := vote(2, 4)
		return param.KindOf(err) == param.Invalid
	})
	hosts, err := vote(1, 3)
	wantError(t, err, "waits for other ranks")
	same(t, "the hosts to try next", hosts, []string{"127.0.0.1", "127.0.0.2"})
	same(t, "results before the last vote", len(elected), 0)
	vote(2, 3)
	same(t, "the winner", <-elected, "127.0.0.1 <nil>")
}

func TestFailedLeadLeavesNothing(t *testing.T) {
	t.Parallel()
	s, p := loopback(t), testProcess()
	r, secret := Rank{Size: 1, Host: "127.0.0.1", Port: "0"}, Secret{Dir: s.DataDir}
	s.Chaos = []string{"flood"}
	p.Inject = func(_ *node.Node, faults []string) error { return fmt.Errorf("unknown faults %v", faults) }
	_, err := Lead(t.Context(), r, secret, p, s)
	wantInvalid(t, err, "unknown faults [flood]")
	same(t, "what is left", entries(s.DataDir), nil)
}

func TestMemberSkipsPortsInUse(t *testing.T) {
	t.Parallel()
	ca, err := pki.Derive("secret", "")
	must(t, err)
	s, taken := loopback(t), occupy(t)
	at := place{name: "a", address: "127.0.0.1", binds: []string{taken.String(), "127.0.0.1:" + freePort(t)}}
	m, err := newMember(t.Context(), testProcess(), s, ca, at)
	must(t, err)
	same(t, "the address", m.Address(), at.binds[1])
	m.close()
	s.Ports = Ports{taken.Port, taken.Port}
	_, err = newMember(t.Context(), testProcess(), s, ca, at)
	wantError(t, err, "widen --ports")
	same(t, "what is left", entries(s.DataDir), nil)
}

// occupy listens on a port until the end of the test.
func occupy(t *testing.T) *net.TCPAddr {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().(*net.TCPAddr)
}

func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late, invalid := errors.New("late"), param.Errorf(param.Invalid, "wrong")
		for _, c := range []struct {
			result, want  error
			within, takes time.Duration
			warnings      int
		}{
			{nil, nil, time.Hour, 0, 0},
			{invalid, invalid, time.Hour, 0, 0},
			{late, late, 5 * time.Second, 5 * time.Second, 0},
			{late, late, 6 * time.Second, 6 * time.Second, 1},
			{late, context.DeadlineExceeded, time.Hour, time.Minute + 1, 1},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute+1)
			began, warnings := time.Now(), 0
			err := await(ctx, c.within, func(string) { warnings++ }, func() error { return c.result })
			if !errors.Is(err, c.want) || time.Since(began) != c.takes || warnings != c.warnings {
				t.Errorf("%v: got %v after %v and %d warnings", c, err, time.Since(began), warnings)
			}
			cancel()
		}
	})
}

func TestSlurmAddress(t *testing.T) {
	writeScript(t, localHosts(t), "scontrol", `echo "NodeName=$3 NodeAddr=127.0.0.9 Port=1"`)
	// A malformed name fails without a query to a name server.
	for name, want := range map[string]string{"no..name": "127.0.0.9", "127.0.0.1": "", "": ""} {
		same(t, name, slurmAddress(t.Context(), name), want)
	}
}
