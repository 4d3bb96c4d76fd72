package pki

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/param"
)

// run has an identity keep its keys the newest, with some nodes to ask.
func run(t *testing.T, i *Identity, peers func() []Peer) {
	t.Helper()
	i.Connect(Hooks{Peers: peers})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); i.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
}

// TestRenewal: a certificate is replaced long before it ends.
func TestRenewal(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const life = time.Hour
		a, err := Create(filepath.Join(dir, "security"), life)
		if err != nil {
			t.Fatal(err)
		}
		i := node(t, a)
		first := i.current.Load()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go i.Run(ctx)
		time.Sleep(life/2 - time.Minute)
		if i.current.Load() != first {
			t.Error("it was renewed too early")
		}
		for range 4 {
			time.Sleep(life / 2)
			if ends, late := i.Ends(); late || time.Until(ends) < life/2-time.Minute {
				t.Fatalf("the certificate ends in %v", time.Until(ends))
			}
		}
	})
}

// TestRotation: nodes take new keys by themselves while they reach each other, one that was away
// comes back with its old ones, and what is old ends.
func TestRotation(t *testing.T) {
	t.Parallel()
	a := create(t)
	owner := node(t, a)
	address := serve(t, owner)
	old := tokenOf(t, a, Join)
	member, err := JoinAt(t.Context(), []string{address}, old, someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	away, err := JoinAt(t.Context(), []string{address}, old, someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	behind := serve(t, member)
	run(t, owner, nil)
	run(t, member, func() []Peer { return []Peer{{Address: address, Version: owner.Version()}} })
	before := owner.trust.Load().ring.Authorities[0].Certificate
	for range 2 { // who was away may have missed more than one
		join, _, _, err := a.rotate(time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		if join == old || tokenOf(t, a, Join) != join {
			t.Error("the token for nodes is not a new one")
		}
	}
	newest := a.ring.Authorities[0].Certificate
	for _, i := range []*Identity{owner, member} {
		for n := 0; !bytes.Equal(i.current.Load().Certificate[len(i.current.Load().Certificate)-1], before) || i.renewalDue() || i.Version() != a.ring.Version; n++ {
			if n > 600 { // a node that has just renewed its certificate waits for 10 s
				t.Fatalf("no new keys: version %d of %d", i.Version(), a.ring.Version)
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	if !bytes.Equal(member.trust.Load().ring.Authorities[0].Certificate, newest) {
		t.Error("the member does not know the new authority")
	}
	for _, i := range []*Identity{owner, member, away} {
		for _, to := range []string{address, behind} {
			if err := reach(t, i, to); err != nil {
				t.Error(err)
			}
		}
	}
	if err := reach(t, owner, serve(t, away)); err != nil {
		t.Error(err)
	}
	if err := away.fetchKeyring(t.Context(), address); err != nil || away.Version() != a.ring.Version {
		t.Errorf("who was away has version %d of %d: %v", away.Version(), a.ring.Version, err)
	}
	if keys := away.GossipKeys(); len(keys) != 3 || bytes.Equal(keys[0], a.ring.Gossip[0].Key) {
		t.Errorf("%d keys of gossip, and the newest is used at once", len(keys))
	}
	if _, err := JoinAt(t.Context(), []string{address}, old, someNode, nil); err != nil {
		t.Errorf("the old token has ended early: %v", err)
	}
}

// TestOldKeysEnd: who has missed the time in which old keys count is out.
func TestOldKeysEnd(t *testing.T) {
	t.Parallel()
	a := create(t)
	owner := node(t, a)
	address := serve(t, owner)
	away, old := node(t, a), tokenOf(t, a, Admin)
	if _, _, _, err := a.rotate(LeastKeep); err != nil {
		t.Fatal(err)
	}
	for i := range a.ring.Authorities[1:] {
		a.ring.Authorities[1+i].Until = time.Now()
	}
	if err := a.signKeyring(time.Now()); err != nil {
		t.Fatal(err)
	}
	owner.adopt(&a.signed)
	if err := owner.renew(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := reach(t, away, address); err == nil {
		t.Error("a certificate of an old authority counts")
	}
	if _, err := JoinAt(t.Context(), []string{address}, old, Subject{}, nil); err == nil || !strings.Contains(err.Error(), "different cluster") {
		t.Errorf("an old token: %v", err)
	}
	if _, _, _, err := a.rotate(time.Second); param.KindOf(err) != param.Invalid {
		t.Errorf("nodes have no time to learn of new keys: %v", err)
	}
}

// TestTokens: a token lets in whom it is for, until it ends or is revoked, also where a connection
// is open, and at nodes that have not heard of it yet.
func TestTokens(t *testing.T) {
	t.Parallel()
	a := create(t)
	owner := node(t, a)
	address := serve(t, owner)
	other, err := JoinAt(t.Context(), []string{address}, tokenOf(t, a, Join), someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	run(t, owner, nil)
	run(t, other, func() []Peer { return []Peer{{Address: address, Version: owner.Version()}} })
	for _, k := range []Kind{Admin, Submit, Read} {
		token := newTokenOf(t, a, k, "ann-"+string(k), time.Hour)
		c, err := other.Holder(t.Context(), token.Text())
		if err != nil || c.Name != "ann-"+string(k) || c.Node || !c.May(string(k)) || c.May("ps") {
			t.Errorf("%+v, %v", c, err)
		}
		time.Sleep(minRefreshInterval)
	}
	token := newTokenOf(t, a, Submit, "bob", 0)
	bob, err := JoinAt(t.Context(), []string{address}, token, Subject{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := reach(t, bob, serve(t, other)); err != nil {
		t.Error(err)
	}
	if _, _, err := a.createToken(&Change{Role: Read, Name: "bob"}); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), `"bob"`) {
		t.Errorf("two tokens of one name: %v", err)
	}
	left, err := Ask(t.Context(), address, tokenOf(t, a, Admin), &Change{Do: RevokeToken, Name: "bob"})
	if err != nil || left == nil {
		t.Fatal(err)
	}
	if _, err := other.Holder(t.Context(), token.Text()); param.KindOf(err) != param.Unauthenticated {
		for range 40 { // it hears of it soon
			time.Sleep(100 * time.Millisecond)
			if _, err = other.Holder(t.Context(), token.Text()); err != nil {
				break
			}
		}
		if param.KindOf(err) != param.Unauthenticated {
			t.Errorf("after it was revoked: %v", err)
		}
	}
	if _, err := JoinAt(t.Context(), []string{address}, token, Subject{}, nil); param.KindOf(err) != param.Unauthenticated {
		t.Errorf("after it was revoked: %v", err)
	}
	for _, c := range []Change{{Role: "root"}, {Role: Read, Name: "a b"}, {Role: Read, Time: -time.Second}, {Role: Read, Nodes: []string{"ps"}}, {Role: Join, Nodes: []string{"keys"}}} {
		if _, _, err := a.createToken(&c); param.KindOf(err) != param.Invalid {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if err := a.revokeToken("nobody"); param.KindOf(err) != param.Invalid {
		t.Error(err)
	}
}

// TestChangesAreRefused: only an admin token changes keys, and only nodes see them.
func TestChangesAreRefused(t *testing.T) {
	t.Parallel()
	a := create(t)
	address := serve(t, node(t, a))
	for _, k := range []Kind{Join, Submit, Read} {
		if _, err := Ask(t.Context(), address, newTokenOf(t, a, k, "", 0), &Change{Do: ListTokens}); param.KindOf(err) != param.Denied {
			t.Errorf("%s: %v", k, err)
		}
	}
	found, err := Ask(t.Context(), address, tokenOf(t, a, Admin), &Change{Do: ListTokens})
	if err != nil || len(found.Tokens) != 5 || found.Tokens[0].Hash != nil {
		t.Errorf("%+v, %v", found, err)
	}
	person, err := JoinAt(t.Context(), []string{address}, tokenOf(t, a, Admin), Subject{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	ask := credentialClient{certificate: person.current.Load(), roots: person.trust.Load().roots}
	if _, _, err := ask.send(t.Context(), address, credentialRequest{Version: 1}); param.KindOf(err) != param.Denied {
		t.Errorf("a person gets the keys: %v", err)
	}
}

// TestForged: a keyring that no authority of the cluster has signed is not taken.
func TestForged(t *testing.T) {
	t.Parallel()
	a, foreign := create(t), create(t)
	roots := node(t, a).trust.Load().roots
	if _, err := a.signed.verify(roots); err != nil {
		t.Error(err)
	}
	if _, err := foreign.signed.verify(roots); err == nil || !strings.Contains(err.Error(), "unknown CA") {
		t.Errorf("of another cluster: %v", err)
	}
	changed := signedKeyring{bytes.Replace(a.signed.Ring, []byte(`"role":"join"`), []byte(`"role":"read"`), 1), a.signed.Signature}
	if _, err := changed.verify(roots); err == nil || !strings.Contains(err.Error(), "signature") {
		t.Errorf("changed on the way: %v", err)
	}
}

// TestReadOnlyFolder: keys that cannot be stored do not change.
func TestReadOnlyFolder(t *testing.T) {
	t.Parallel()
	a := create(t)
	before := a.ring.Version
	if err := os.Mkdir(filepath.Join(a.dir, authorityFile+".new"), 0o700); err != nil { // also root cannot write there
		t.Fatal(err)
	}
	if _, _, err := a.createToken(&Change{Role: Read, Name: "x"}); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "cannot change the credentials here") {
		t.Errorf("%v", err)
	}
	if a.ring.Version != before || len(a.tokens()) != 2 {
		t.Error("the keys have changed")
	}
}
