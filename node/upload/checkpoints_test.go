package upload

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
)

const jobID = "j-1"

var storeName = namespace(nil) + digest("out")

// storeOf returns the checkpoints as a node sees them.
func (c *cluster) storeOf(node int) *Checkpoints {
	entry := func() string { return c.members[node].Bind }
	return (&Client{Network: c.TCP, Own: c.services[node], Entry: entry}).Checkpoints(storeName)
}

func jobIn(output string) *job.Job {
	j := &job.Job{Name: "j", Output: output,
		Run: job.Run{Checkpoint: &job.Checkpoint{Every: "1s", Keep: 2, To: job.DefaultCheckpoints(output)}}}
	return j.WithUploads(job.Uploads{Checkpoints: storeName})
}

const partBytes = 4 * minPiece

// commit writes a checkpoint of two ranges, which is incremental if it has a base.
func (c *cluster) commit(s checkpoint.Store, v param.Version, base *checkpoint.Entry) checkpoint.Entry {
	c.Helper()
	m := &checkpoint.Manifest{Job: jobID, Name: "j", Version: v, Created: time.Now(), Spec: jobIn("/out").Canonical()}
	dir, data := checkpoint.Dir(jobID, v), bytes.Repeat([]byte{byte(v)}, partBytes)
	for id := range param.RangeID(2) {
		p, err := checkpoint.WritePart(c.Context(), s, dir, id, nil, []checkpoint.Section{{Data: data}})
		c.expect(err, "")
		if base != nil {
			p.On = &checkpoint.BasePart{Dir: base.Dir, Part: base.Manifest.Parts[id]}
		}
		m.Parts = append(m.Parts, p)
	}
	c.expect(checkpoint.Commit(c.Context(), s, dir, m), "")
	return checkpoint.Entry{Dir: dir, Manifest: m}
}

// has checks that a store has exactly the checkpoints of some versions, and that all their bytes can be read.
func (c *cluster) has(s checkpoint.Store, want ...param.Version) []checkpoint.Entry {
	c.Helper()
	found, damaged, err := checkpoint.Complete(c.Context(), s)
	c.expect(err, "")
	var got []param.Version
	for _, e := range found {
		got = append(got, e.Manifest.Version)
		c.expect(checkpoint.Transfer(c.Context(), checkpoint.Folder(c.TempDir()), s, e, func(int64) {}), "")
	}
	if !slices.Equal(got, want) || len(damaged) > 0 {
		c.Fatalf("the checkpoints are %v, want %v; damaged: %v", got, want, damaged)
	}
	return found
}

func (c *cluster) hasFiles(pattern string, want int) {
	c.Helper()
	if files, _ := filepath.Glob(filepath.Join(c.dir, pattern)); len(files) != want {
		c.Fatalf("%s: %q, want %d files", pattern, files, want)
	}
}

func TestCheckpointsSurviveTheirHolders(t *testing.T) {
	c := newCluster(t, 3)
	base := c.commit(c.storeOf(3), 1, nil)
	c.commit(c.storeOf(3), 2, &base)
	s := c.storeOf(0)
	_, err := checkpoint.Prune(t.Context(), s, jobID, 1)
	c.expect(err, "")
	c.hasFiles("*/checkpoints/*/*/*", 5*copies)
	for _, lost := range []string{"3", "2", "1"} {
		c.servers[lost].Kill()
		c.expect(s.Repair(t.Context(), c.has(s, 2)), "")
	}
	s.RemoveAll(t.Context())
	c.hasFiles("0/*", 0)
}

func TestTransferReplacesDamagedParts(t *testing.T) {
	c, dir := newCluster(t, 1), t.TempDir()
	e, local := c.commit(c.storeOf(0), 1, nil), checkpoint.Folder(dir)
	c.expect(checkpoint.Transfer(t.Context(), local, c.storeOf(0), e, func(int64) {}), "")
	part := e.Manifest.Parts[0]
	c.expect(os.WriteFile(filepath.Join(dir, e.Dir, part.File), make([]byte, part.Bytes), 0o600), "")
	c.expect(checkpoint.Transfer(t.Context(), local, c.storeOf(0), e, func(int64) {}), "")
	c.has(local, 1)
}

func TestSecondCopyIsOnAnotherMachine(t *testing.T) {
	at := func(addresses string) (nodes []*parleyv1.NodeReport) {
		for _, a := range strings.Fields(addresses) {
			nodes = append(nodes, &parleyv1.NodeReport{Addresses: []string{a}})
		}
		return nodes
	}
	for _, c := range []struct {
		holders, candidates string
		want                int
	}{{"a:1", "a:2 b:1", 1}, {"a:1", "a:2 a:3", 0}, {"a:1 a:2", "a:3", -1},
		{"a:1 a:2", "a:3 b:1", 1}, {"a:1 b:1", "c:1", -1}} {
		if got := nextHolder(at(c.candidates), at(c.holders), "file", copies); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

// A job reaches a version again in its second fit. A holder that was away then must not bring the first fit back.
func TestReplacedManifest(t *testing.T) {
	c := newCluster(t, 1)
	c.commit(c.storeOf(0), 1, nil)
	disk := filepath.Join(c.dir, "1")
	c.expect(os.Rename(disk, disk+".away"), "")
	c.expect(os.WriteFile(disk, nil, 0o600), "") // nothing can be stored there
	s := c.storeOf(0)
	second := c.commit(s, 1, nil)
	c.expect(s.Repair(t.Context(), c.has(s, 1)), "on node 1")
	c.expect(os.Remove(disk), "")
	c.expect(os.Rename(disk+".away", disk), "")
	if !c.has(c.storeOf(1), 1)[0].Is(second.Manifest) {
		t.Error("the outdated manifest was read")
	}
}

func TestMirror(t *testing.T) {
	c := newCluster(t, 1)
	s, m := c.storeOf(1), NewMirror(c.client(), jobIn(filepath.Join(c.dir, "out")), jobID, nil)
	base := c.commit(s, 1, nil)
	c.expect(m.attempt(t.Context()), "")
	cutInSecondPart := func() {
		ctx, cut := context.WithCancel(t.Context())
		defer cut()
		count := m.remote.progress
		defer func() { m.remote.progress = count }()
		m.remote.progress = func(bytes Size) {
			count(bytes)
			if state := m.State(); state.Next != nil && state.Done > partBytes+minPiece/2 {
				cut()
			}
		}
		c.expect(m.attempt(ctx), "canceled")
	}
	c.commit(s, 2, &base)
	cutInSecondPart()
	c.has(m.local, 1)

	// The nodes keep the checkpoint for the next attempt, which fetches only the missing part.
	c.commit(s, 3, nil)
	_, err := checkpoint.Prune(t.Context(), s, jobID, 1, s.Pinned(t.Context()))
	c.expect(err, "")
	c.expect(m.attempt(t.Context()), "")
	c.has(m.local, 1, 2)
	if total := m.State().Total; total >= 2*partBytes {
		t.Errorf("%v were fetched again", total)
	}

	cutInSecondPart()
	c.commit(s, 4, nil)
	m.FetchLast(t.Context())
	c.has(m.local, 2, 4)
	c.commit(s, 5, nil)
	cutInSecondPart()
	m.Sweep(t.Context())
	c.hasFiles("out/checkpoints/*/*", 2+3+3)
}

func TestSendCheckpoints(t *testing.T) {
	c := newCluster(t, 1)
	j := jobIn(filepath.Join(c.dir, "out"))
	local := checkpoint.Folder(j.Run.Checkpoint.To)
	base := c.commit(local, 1, nil)
	c.commit(local, 2, &base)
	damage := func(e checkpoint.Entry) {
		c.expect(os.Truncate(filepath.Join(j.Run.Checkpoint.To, e.Files()[0]), partBytes), "")
	}
	damage(c.commit(local, 3, nil))
	session := NewSession(c.client(), tolerant{c})
	sent, err := session.SendCheckpoints(t.Context(), j)
	c.expect(err, "")
	if !c.has(c.storeOf(1), 2)[0].Is(sent) || !strings.Contains(c.notes, "skipping a corrupt checkpoint") {
		t.Errorf("sent %+v: %s", sent, c.notes)
	}
	c.storeOf(1).RemoveAll(t.Context())
	damage(base)
	_, err = session.SendCheckpoints(t.Context(), j)
	c.expect(err, "all are corrupt")
}

func TestFirstFitStandsInForADamagedRefit(t *testing.T) {
	c := newCluster(t, 1)
	j := jobIn(filepath.Join(c.dir, "out"))
	local := checkpoint.Folder(j.Run.Checkpoint.To)
	first := c.commit(local, 1, nil).Manifest
	c.expect(checkpoint.MarkDone(t.Context(), local, checkpoint.OwnerOf(first.Spec), first.PlanHash), "")
	refit := c.commit(local, 2, nil)
	c.expect(os.Truncate(filepath.Join(j.Run.Checkpoint.To, refit.Files()[0]), partBytes), "")
	_, err := NewSession(c.client(), tolerant{c}).SendCheckpoints(t.Context(), j)
	c.expect(err, "")
	c.has(c.storeOf(1), 1)
}

// tolerant takes warnings as notes.
type tolerant struct{ *cluster }

func (o tolerant) Warn(w param.Warning) { o.Note(w.Message) }

func TestCheckpointsOfClientsAreLimited(t *testing.T) {
	c := newCluster(t, 0)
	write := func(w io.Writer) error {
		_, err := w.Write(make([]byte, inputBytes))
		return err
	}
	for i, want := range []string{"", "", "--max-uploads"} {
		c.expect(c.client().Checkpoints(storeName).Write(t.Context(), fmt.Sprint(i), write), want)
	}
	c.expect(c.storeOf(0).Write(t.Context(), "of a server", write), "")
}

func TestAccessToCheckpoints(t *testing.T) {
	ann := &pki.Caller{Name: "ann"}
	dir := CheckpointsDir + namespace(ann) + digest("out")
	for _, c := range []struct {
		by      *pki.Caller
		name    string
		allowed bool
	}{
		{ann, dir + "/1-j/manifest.json", true},
		{&pki.Caller{Node: true, Roles: []string{server}}, dir, true},
		{&pki.Caller{Node: true, Roles: []string{trainer}}, dir, false},
		{&pki.Caller{Name: "bob"}, dir, false},
		{ann, dir + "/../other", false},
		{ann, CheckpointsDir, false},
	} {
		if err := authorizeCall(pki.With(t.Context(), c.by), c.name); (err == nil) != c.allowed {
			t.Errorf("%+v, %s: %v", c.by, c.name, err)
		}
	}
}

func TestServersDiscardNoUploads(t *testing.T) {
	ctx := pki.With(t.Context(), &pki.Caller{Node: true, Roles: []string{server}})
	request := &parleyv1.DiscardRequest{Name: namespace(&pki.Caller{Name: "ann"}) + digest("x")}
	if _, err := new(Service).Discard(ctx, request); param.KindOf(err) != param.Denied {
		t.Errorf("got %v, want a denial", err)
	}
}

// A node writes one file at a time, which leaves most of its link and its cores to the rounds.
func TestFilesAreWrittenInTurn(t *testing.T) {
	c := newCluster(t, 3)
	s := c.storeOf(0)
	c.expect(s.Write(c.Context(), "first", func(io.Writer) error {
		ctx, cancel := context.WithTimeout(c.Context(), 100*time.Millisecond)
		defer cancel()
		_ = s.Write(ctx, "second", func(io.Writer) error {
			t.Error("the second file is written during the first")
			return nil
		})
		return nil
	}), "")
}
