package pki

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

var someNode = Subject{Node: "127.0.0.1:7700", Roles: []string{"ps", "trainer"}}

func create(t *testing.T) *Authority {
	t.Helper()
	a, err := Create(filepath.Join(t.TempDir(), "security"), DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// tokenOf reads the token of a kind in the CA's directory.
func tokenOf(t *testing.T, a *Authority, k Kind) Token {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(a.dir, TokenFile(k)))
	if err != nil {
		t.Fatal(err)
	}
	token, err := ParseToken(string(text))
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// newTokenOf makes a token.
func newTokenOf(t *testing.T, a *Authority, k Kind, name string, ends time.Duration) Token {
	t.Helper()
	token, _, err := a.createToken(&Change{Role: k, Name: name, Time: ends})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// serve has a node echo what members of its cluster say, and returns its address.
func serve(t *testing.T, i *Identity) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(time.Minute))
				if c, err := i.Server(conn); err == nil && c != nil {
					_, _ = io.Copy(c, c)
				}
			}()
		}
	}()
	return l.Addr().String()
}

func node(t *testing.T, a *Authority) *Identity {
	t.Helper()
	i, err := a.Identity(t.Context(), someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// reach says something to a node and is an error unless it comes back.
func reach(t *testing.T, i *Identity, address string) error {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c, err := i.Client(t.Context(), conn)
	if err != nil {
		return err
	}
	if _, err := c.Write([]byte("hello")); err != nil {
		return err
	}
	_, err = io.ReadFull(c, make([]byte, 5))
	return err
}

// TestFolder: what is made is found again, and nobody else can read it.
func TestFolder(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data", "security")
	if _, err := Open(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a folder: %v", err)
	}
	made, err := Create(dir, DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Create(dir, DefaultLife); err == nil || !strings.Contains(err.Error(), "never overwritten") {
		t.Errorf("a second time: %v", err)
	}
	found, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := reach(t, node(t, found), serve(t, node(t, made))); err != nil {
		t.Error(err)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 4 {
		t.Errorf("%d files, %v", len(files), err)
	}
	for _, f := range files {
		if info, err := f.Info(); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s has the mode %v, %v", f.Name(), info.Mode(), err)
		}
		whole, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, f.Name()), whole[:len(whole)/2], 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir); f.Name() == authorityFile && (param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), f.Name())) {
			t.Errorf("half of %s: %v", f.Name(), err)
		}
		if err := os.WriteFile(filepath.Join(dir, f.Name()), whole, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestToken(t *testing.T) {
	t.Parallel()
	a := create(t)
	for _, k := range []Kind{Join, Admin} {
		token := tokenOf(t, a, k)
		if got, err := ParseToken(token.Text() + "\n"); err != nil || got != token {
			t.Errorf("%v: %v", got, err)
		}
		if strings.Contains(token.String(), token.Text()[5:]) {
			t.Error("a token prints its secret")
		}
		for _, text := range []string{"", "x" + token.Text(), token.Text()[:40], token.Text() + "AAAA"} {
			if _, err := ParseToken(text); param.KindOf(err) != param.Invalid || len(text) > 0 && strings.Contains(err.Error(), text) {
				t.Errorf("%v", err)
			}
		}
	}
}

// TestJoin: a token makes a member, at a node that has the keys and at one that has not.
func TestJoin(t *testing.T) {
	t.Parallel()
	a := create(t)
	first := serve(t, node(t, a))
	second, err := JoinAt(t.Context(), []string{first}, tokenOf(t, a, Join), someNode, nil)
	if err != nil {
		t.Fatal(err)
	}
	if keys := second.GossipKeys(); len(keys) != 1 || !bytes.Equal(keys[0], a.ring.Gossip[0].Key) {
		t.Error("the node has another key of gossip")
	}
	person, err := JoinAt(t.Context(), []string{serve(t, second)}, tokenOf(t, a, Admin), Subject{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if person.trust.Load().ring != nil {
		t.Error("a person has the keys of the cluster")
	}
	for _, i := range []*Identity{second, person} {
		for _, address := range []string{first, serve(t, second)} {
			if err := reach(t, i, address); err != nil {
				t.Error(err)
			}
		}
	}
	if err := reach(t, second, serve(t, person)); err == nil {
		t.Error("a person passes as a node")
	}
	for i, want := range map[*Identity]string{second: "parley://node/127.0.0.1:7700?role=ps&role=trainer", person: "parley://token/" + a.tokens()[1].Name} {
		if leaf := i.current.Load().Leaf; !strings.HasPrefix(leaf.URIs[0].String(), want) || leaf.Subject.String() != "" {
			t.Errorf("the certificate is for %v and %q", leaf.URIs, leaf.Subject)
		}
	}
}

// TestRefused: who has no valid certificate reaches nothing, and who has no valid token gets none.
func TestRefused(t *testing.T) {
	t.Parallel()
	a, foreign := create(t), create(t)
	address := serve(t, node(t, a))
	stranger := node(t, foreign)
	if err := reach(t, stranger, address); err == nil {
		t.Error("a node of another cluster takes this one for its own")
	}
	stranger.trust.Load().client.VerifyConnection = nil // it does not mind
	if err := reach(t, stranger, address); err == nil {
		t.Error("a certificate of another cluster was taken")
	}
	for _, off := range []time.Duration{-DefaultLife - time.Second, 24 * time.Hour} { // it has ended, or a clock is a day off
		late := node(t, a)
		given(t, a, late, time.Now().Add(off))
		if err := reach(t, late, address); err == nil {
			t.Errorf("a certificate that was given out %v from now is taken", off)
		}
		behind := serve(t, late)
		_, joining := JoinAt(t.Context(), []string{behind}, tokenOf(t, a, Join), someNode, nil)
		for _, err := range []error{reach(t, node(t, a), behind), joining} {
			if param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "synchronize the clocks") {
				t.Errorf("a node whose certificate was given out %v from now: %v", off, err)
			}
		}
	}
	none := node(t, a)
	none.trust.Load().client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &tls.Certificate{}, nil }
	if err := reach(t, none, address); err == nil {
		t.Error("nothing was asked for")
	}

	old := tokenOf(t, a, Join)
	old.secret[3]++
	for _, c := range []struct {
		token Token
		who   Subject
		says  string
	}{
		{tokenOf(t, foreign, Join), someNode, "a different cluster than the token"},
		{old, someNode, "predates a rotation"},
		{tokenOf(t, a, Admin), someNode, "cannot join with the admin token"},
		{tokenOf(t, a, Join), Subject{}, "a join token is only for nodes"},
	} {
		if _, err := JoinAt(t.Context(), []string{address}, c.token, c.who, nil); param.KindOf(err) == param.Retryable || !strings.Contains(err.Error(), c.says) {
			t.Errorf("want %q: %v", c.says, err)
		}
	}
}

// TestJoinAs: a token for trainers makes no servers, and none makes a node that issues certificates.
func TestJoinAs(t *testing.T) {
	t.Parallel()
	a := create(t)
	address := serve(t, node(t, a))
	token, _, err := a.createToken(&Change{Role: Join, Nodes: []string{"trainer"}})
	if err != nil {
		t.Fatal(err)
	}
	for role, want := range map[string]param.ErrorKind{"trainer": param.Unknown, "ps": param.Denied, caRole: param.Denied} {
		i, err := JoinAt(t.Context(), []string{address}, token, Subject{Node: "127.0.0.1:1", Roles: []string{role}}, nil)
		if param.KindOf(err) != want || (i != nil) != (want == param.Unknown) {
			t.Errorf("%s: %v", role, err)
		}
	}
	if _, err := JoinAt(t.Context(), []string{address}, tokenOf(t, a, Join), Subject{Node: "127.0.0.1:1", Roles: []string{caRole}}, nil); param.KindOf(err) != param.Denied {
		t.Errorf("a node makes itself one that gives out certificates: %v", err)
	}
}

// TestRenewAs: whoever has the key of a node gets certificates for that node alone, not one by which
// browsers would take it for another.
func TestRenewAs(t *testing.T) {
	t.Parallel()
	a := create(t)
	who := Subject{Node: "127.0.0.1:1", Roles: []string{"trainer"}, Hosts: []string{"127.0.0.1", "trainer-1"}}
	i, err := JoinAt(t.Context(), []string{serve(t, node(t, a))}, tokenOf(t, a, Join), who, nil)
	if err != nil {
		t.Fatal(err)
	}
	other := Subject{Node: "127.0.0.1:2", Roles: []string{"coordinator"}, Hosts: []string{"first"}}
	g, err := i.issuer.issue(t.Context(), other, public(t, i.current.Load()), i.current.Load())
	if err != nil {
		t.Fatal(err)
	}
	if got := subjectOf(parse(t, g.Certificate)); !reflect.DeepEqual(got, subjectOf(i.current.Load().Leaf)) {
		t.Errorf("the node is now %+v", got)
	}
}

// given puts a certificate in place that was issued at some time.
func given(t *testing.T, a *Authority, i *Identity, at time.Time) {
	t.Helper()
	old := i.current.Load()
	g, err := a.issueCertificate(someNode, public(t, old), at)
	if err != nil {
		t.Fatal(err)
	}
	c := &tls.Certificate{Certificate: append([][]byte{g.Certificate}, g.Chain...), PrivateKey: old.PrivateKey, Leaf: parse(t, g.Certificate)}
	i.current.Store(c)
	i.presented.Store(c)
}

// TestPieces: what is written in pieces of all sizes, by several goroutines, arrives whole.
func TestPieces(t *testing.T) {
	t.Parallel()
	i := node(t, create(t))
	conn, err := net.Dial("tcp", serve(t, i))
	if err != nil {
		t.Fatal(err)
	}
	c, err := i.Client(t.Context(), conn)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const writers, times = 3, 20
	const recordBytes = 16 << 10 // the most that a TLS record holds
	sizes := []int{1, 9, 5, 0, recordBytes - 1, recordBytes, batchBytes, 3*batchBytes + 1}
	for w := range writers {
		go func() {
			for range times {
				var pieces net.Buffers
				for _, n := range sizes {
					pieces = append(pieces, bytes.Repeat([]byte{byte('a' + w)}, n))
				}
				if _, err := c.Write(bytes.Join(pieces, nil)); err != nil {
					t.Error(err)
				}
			}
		}()
	}
	whole := 0
	for _, n := range sizes {
		whole += n
	}
	b := make([]byte, whole)
	for range writers * times {
		if _, err := io.ReadFull(c, b); err != nil {
			t.Fatal(err)
		}
		if bytes.Count(b, b[:1]) != len(b) {
			t.Fatal("the pieces of two writers are mixed")
		}
	}
}

// TestPlainText: each side of a misunderstanding learns of it.
func TestPlainText(t *testing.T) {
	t.Parallel()
	a := create(t)
	secure := serve(t, node(t, a))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write(make([]byte, 100))
			_, _ = conn.Read(make([]byte, 4096))
			_ = conn.Close()
		}
	}()
	mine, foreign := tokenOf(t, a, Admin), tokenOf(t, create(t), Admin)
	if wanted, fits := Wanted(t.Context(), secure, foreign, mine); !wanted || fits == nil || *fits != mine {
		t.Errorf("a node with keys: %v, %v", wanted, fits)
	}
	if wanted, fits := Wanted(t.Context(), l.Addr().String(), mine); wanted || fits != nil {
		t.Errorf("a node without keys: %v, %v", wanted, fits)
	}
	if _, err := JoinAt(t.Context(), []string{l.Addr().String()}, tokenOf(t, a, Admin), Subject{}, nil); param.KindOf(err) != param.Invalid || !strings.Contains(err.Error(), "does not use TLS") {
		t.Error(err)
	}
}

func public(t *testing.T, c *tls.Certificate) []byte {
	t.Helper()
	b, err := x509.MarshalPKIXPublicKey(c.Leaf.PublicKey)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func parse(t *testing.T, der []byte) *x509.Certificate {
	t.Helper()
	c, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestSavedLoginSurvivesADelay reaches a node through a proxy that connects late, as after a lost SYN.
func TestSavedLoginSurvivesADelay(t *testing.T) {
	t.Parallel()
	a := create(t)
	secure := serve(t, node(t, a))
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	go func() {
		in, err := proxy.Accept()
		if err != nil {
			return
		}
		defer in.Close()
		time.Sleep(probeTimeout + 10*time.Millisecond)
		out, err := net.Dial("tcp", secure)
		if err != nil {
			return
		}
		defer out.Close()
		go func() { _, _ = io.Copy(in, out) }()
		_, _ = io.Copy(out, in)
	}()
	if _, fits := Wanted(t.Context(), proxy.Addr().String(), tokenOf(t, a, Admin)); fits == nil {
		t.Error("the token does not fit")
	}
}
