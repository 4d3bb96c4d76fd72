package upload

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/storage/permit"
	parleyv1 "parley/proto/parley/v1"
)

// cluster is a coordinator and trainers that may read no path, and have room for two inputs. It is an Observer.
type cluster struct {
	*testing.T
	rpc.TCP
	dir       string
	members   []*parleyv1.Member
	servers   map[string]*rpc.Server
	services  []*Service
	free      atomic.Int64
	inUse     atomic.Value // a name
	entryOnly bool         // the client reaches no trainer
	midway    func()       // called once, while data is sent
	notes     string
}

const inputBytes = 3 * readBytes

func newCluster(t *testing.T, trainers int) *cluster {
	t.Parallel()
	c := &cluster{T: t, dir: t.TempDir(), servers: map[string]*rpc.Server{}}
	c.free.Store(1 << 40)
	c.inUse.Store("")
	for i := range 1 + trainers {
		listener, err := c.Listen("127.0.0.1:0")
		c.expect(err, "")
		m := &parleyv1.Member{Node: fmt.Sprint(i), Bind: listener.Addr(), Roles: []string{trainer}}
		c.members = append(c.members, m)
		store := NewStore(StoreConfig{Dir: filepath.Join(c.dir, m.Node), Limit: inputBytes * 5 / 2,
			Disk:  func() (int64, int64, error) { return 0, c.free.Load(), nil },
			InUse: func(context.Context) ([]string, error) { return []string{c.inUse.Load().(string)}, nil }})
		s := &Service{Node: m.Node, Store: store, Network: c.TCP, Permit: &permit.Policy{Reads: []string{}},
			Members: func() []*parleyv1.Member { return c.members }}
		c.services = append(c.services, s)
		register := func(r grpc.ServiceRegistrar) { parleyv1.RegisterUploadsServer(r, s) }
		c.servers[m.Node] = rpc.NewServer(rpc.ServerConfig{Listener: listener, Services: []func(grpc.ServiceRegistrar){register}})
	}
	c.members[0].Roles = []string{coordinator}
	for _, s := range c.servers {
		done := make(chan error)
		go func() { done <- s.Run(t.Context()) }()
		t.Cleanup(func() { <-done })
	}
	return c
}

func (c *cluster) Dial(address string, class rpc.Class) (rpc.Conn, error) {
	if c.entryOnly && address != c.members[0].Bind {
		return nil, os.ErrDeadlineExceeded
	}
	return c.TCP.Dial(address, class)
}

func (c *cluster) Progress(doing, _ string, done, total Size) {
	if doing == "uploading" && done > total/2 && c.midway != nil {
		c.midway()
		c.midway = nil
	}
}

func (c *cluster) Note(message string)  { c.notes += message }
func (c *cluster) Warn(w param.Warning) { c.Error(w) }

func (c *cluster) expect(err error, message string) {
	c.Helper()
	if (err == nil) != (message == "") || err != nil && !strings.Contains(err.Error(), message) {
		c.Fatalf("got the error %v, want %q", err, message)
	}
}

func (c *cluster) client() *Client {
	return &Client{Network: c, Entry: func() string { return c.members[0].Bind }}
}

// upload prepares a job with up to three inputs, each of which repeats a letter, and returns the first.
func (c *cluster) upload(letters, wantError string) job.Upload {
	c.Helper()
	var paths [3]string
	for i, letter := range strings.Split(letters, "") {
		paths[i] = filepath.Join(c.dir, letter)
		c.expect(os.WriteFile(paths[i], []byte(strings.Repeat(letter, inputBytes)), 0o600), "")
	}
	j := &job.Job{Data: job.Data{Train: job.Source{Path: job.Location(paths[0]), Labels: job.Location(paths[1]), Vocab: job.Location(paths[2])}}}
	j.Run.Rules = job.RunRules
	s := NewSession(c.client(), c)
	defer s.Close(c.Context())
	c.expect(s.Prepare(c.Context(), j), wantError)
	return j.Uploads.Inputs["data.train.path"]
}

// stored checks the number of files of all nodes that match a pattern.
func (c *cluster) stored(pattern string, want int) []string {
	c.Helper()
	files, _ := filepath.Glob(filepath.Join(c.dir, "*", pattern))
	if len(files) != want {
		c.Fatalf("the nodes have %q, want %d files", files, want)
	}
	return files
}

func (c *cluster) killHolder(file string) { c.servers[filepath.Base(filepath.Dir(file))].Kill() }

func TestLostAndDamagedCopies(t *testing.T) {
	c := newCluster(t, 4)
	c.entryOnly = true
	c.midway = func() { c.killHolder(c.stored(partialPattern, 2)[0]) }
	u := c.upload("a", "")
	if !strings.Contains(c.notes, "to 2 trainers, relayed") {
		t.Error(c.notes)
	}
	opened, err := c.client().Open(t.Context(), u)
	c.expect(err, "")
	c.midway = func() { t.Error("the client sent the data again") }
	c.expect(os.Truncate(c.stored(u.Name, 2)[0], 100), "")
	c.upload("a", "")
	files := c.stored(u.Name, 2)
	c.killHolder(files[1])
	c.upload("a", "")
	c.killHolder(files[0])
	text, err := io.ReadAll(opened.Files[0].Stream(t.Context()))
	if string(text) != strings.Repeat("a", inputBytes) {
		t.Errorf("read %d bytes: %v", len(text), err)
	}
}

func TestEviction(t *testing.T) {
	c := newCluster(t, 2)
	first, second := c.upload("a", ""), c.upload("b", "")
	c.upload("a", "")
	third := c.upload("c", "")
	c.stored(second.Name, 0)
	c.inUse.Store(first.Name)
	c.upload("d", "")
	c.stored(third.Name, 0)
	c.stored(first.Name, 2)
}

func TestRefusalsLeaveNothing(t *testing.T) {
	c := newCluster(t, 2)
	c.upload("abc", "--max-uploads of 7.86 MB, of which 6.29 MB are in use. Make room there, or use shared storage")
	c.midway = func() { c.expect(os.Truncate(filepath.Join(c.dir, "a"), inputBytes+1), "") }
	c.upload("a", "a changed while it was uploaded")
	_, err := c.client().put(t.Context(), content{name: namespace(nil) + digest("x"), hash: digest("x"), size: 0,
		write: func(io.Writer) error { return nil }})
	c.expect(err, "the data changed")
	c.free.Store(1000)
	c.upload("a", "its disk is too full")
	c.stored("*", 0)
}

type headerStream struct {
	parleyv1.Uploads_PutServer
	ctx  context.Context
	name string
}

func (s headerStream) Context() context.Context { return s.ctx }
func (s headerStream) Recv() (*parleyv1.PutRequest, error) {
	return &parleyv1.PutRequest{Header: &parleyv1.PutHeader{Name: s.name}}, nil
}

func TestUploadOfAnotherToken(t *testing.T) {
	ctx, s := pki.With(t.Context(), &pki.Caller{Name: "bob"}), &Service{}
	name := namespace(&pki.Caller{Name: "alice"}) + digest("x")
	_, survey := s.Survey(ctx, &parleyv1.SurveyRequest{Subject: &parleyv1.SurveyRequest_Upload{Upload: &parleyv1.UploadProbe{Name: name}}})
	_, read := s.Read(ctx, &parleyv1.ReadUploadRequest{Name: name})
	_, discard := s.Discard(ctx, &parleyv1.DiscardRequest{Name: name})
	for i, err := range []error{survey, read, discard, s.Put(headerStream{ctx: ctx, name: name})} {
		if param.KindOf(err) != param.Denied {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
