package launch

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRankAddresses(t *testing.T) {
	const machine = "127.0.0.1 ::1 fe80::1 fd00::1 10.0.0.1 169.254.7.7 172.17.0.1"
	for _, c := range []struct{ all, network, preferred, want string }{
		{machine, "", "", "10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "", "fd00::1", "fd00::1 10.0.0.1 172.17.0.1"},
		{machine, "", "fe80::1", "10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "", "fe80::1%eth0", "10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "", "192.0.2.1", "10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "", "169.254.7.7", "169.254.7.7 10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "", "127.0.0.2", "127.0.0.2 10.0.0.1 172.17.0.1 fd00::1"},
		{machine, "172.16.0.0/12", "10.0.0.1", "172.17.0.1"},
		{machine, "192.168.0.0/16", "", "this machine has no address in PARLEY_NETWORK=192.168.0.0/16"},
		{machine, "eth0", "", "PARLEY_NETWORK=eth0 is not a subnet such as 10.0.0.0/8"},
		{"127.0.0.1 fe80::1", "", "", "127.0.0.1"},
	} {
		var all []netip.Addr
		for text := range strings.FieldsSeq(c.all) {
			all = append(all, netip.MustParseAddr(text))
		}
		got, err := rankAddresses(all, c.network, c.preferred)
		if err != nil {
			got = []string{err.Error()}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// TestElection: the preferred address loses to one that all ranks reach, and a missing rank is named.
func TestElection(t *testing.T) {
	e := &addressElection{rank: Rank{Size: 3}, candidates: []string{"a", "b", "c"}, votes: map[vote]bool{}}
	for _, step := range []struct {
		vote    vote
		leader  string
		missing []int
	}{{vote{1, "c"}, "c", []int{2}}, {vote{1, "a"}, "a", []int{2}}, {vote{2, "b"}, "a", []int{2}},
		{vote{2, "c"}, "c", nil}, {vote{1, "b"}, "b", nil}} {
		e.votes[step.vote] = true
		if leader, missing := e.leading(); leader != step.leader || !slices.Equal(missing, step.missing) {
			t.Errorf("%+v: %s leads without %v", step, leader, missing)
		}
	}
}

func TestPorts(t *testing.T) {
	for _, bad := range []string{"7700", "7700-7700", "9-1", "0-9", "1-65536", "a-b", "1-2-3", "-"} {
		if p, err := ParsePorts(bad); err == nil {
			t.Errorf("%q is taken for %v", bad, p)
		}
	}
	for rank, want := range map[Rank]string{{Port: "7701", givenPort: true}: "7701",
		{Port: "29500", givenPort: true}: "7701 7702 7700", {Port: "7700"}: "7702 7700 7701"} {
		if got := rank.ports(Ports{7700, 7702}); strings.Join(got, " ") != want {
			t.Errorf("%#v: got %v, want %s", rank, got, want)
		}
	}
}

// TestRanksShareRange: two launches on one machine stay in a range of ports, and each rank finds its own rank 0 by the
// address in the file of the secret.
func TestRanksShareRange(t *testing.T) {
	if !isolated(t, "") {
		return
	}
	s := Settings{Within: time.Minute, DataDir: t.TempDir(), Ports: Ports{7700, 7707}}
	for code := range 2 {
		first := launchRanks(t, s, Secret{Dir: t.TempDir()}, "", "", code)
		if port := netip.MustParseAddrPort(first.Address()).Port(); port < 7700 || port > 7707 {
			t.Errorf("rank 0 is at %s", first.Address())
		}
	}
	_, err := Lead(t.Context(), Rank{Size: 1, Port: "1"}, Secret{Text: "third"}, testProcess(), s)
	if err == nil || !strings.Contains(err.Error(), "widen --ports") {
		t.Errorf("four nodes should have taken all eight ports, but a fifth got %v", err)
	}
}

// twoNetworks gives a machine two addresses, of which only the second can be reached by TCP.
const twoNetworks = `ip address add 10.1.0.1/32 dev lo; ip address add 10.2.0.1/32 dev lo
ip rule add pref 2 lookup local; ip rule del pref 0; ip rule add pref 1 to 10.1.0.1 ipproto tcp prohibit`

// TestRanksElectAddress: rank 0 passes over the address of its own name, if the others do not reach that.
func TestRanksElectAddress(t *testing.T) {
	if !isolated(t, twoNetworks) {
		return
	}
	s := Settings{Within: time.Minute, DataDir: t.TempDir()}
	if first := launchRanks(t, s, Secret{Text: "secret"}, "10.1.0.1", "127.0.0.1", 0); first.Address() != "10.2.0.1:7700" {
		t.Errorf("rank 0 is at %s", first.Address())
	}
}

// launchRanks starts two ranks, which know rank 0 by different hosts, and returns its member once both have joined.
// At the end of the test, rank 1 must get an exit code from rank 0.
func launchRanks(t *testing.T, s Settings, secret Secret, host0, host1 string, code int) *member {
	followed := make(chan struct{})
	go func() {
		defer close(followed)
		rank := Rank{Number: 1, Size: 2, Host: host1, Port: "7700"}
		end, err := Follow(context.Background(), rank, secret, testProcess(), s)
		if err != nil || end.Code != code {
			t.Errorf("rank 1 ends with %v and %v, want the code %d", end, err, code)
		}
	}()
	t.Cleanup(func() { <-followed })
	c, err := Lead(t.Context(), Rank{Size: 2, Host: host0, Port: "7700"}, secret, testProcess(), s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(context.Background(), Ending{Code: code}) })
	cl, err := c.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cl.Close()
	return c.(*leader).member
}
