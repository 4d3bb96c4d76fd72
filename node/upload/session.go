package upload

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/claim"
	parleyv1 "parley/proto/parley/v1"
)

// Observer shows the user what a Session does.
type Observer interface {
	// Progress is called often while an input is read.
	Progress(doing, path string, done, total Size)
	Note(message string)
	Warn(param.Warning)
}

// Session prepares the jobs of one command for a cluster. Its uploads are not evicted until it is closed.
type Session struct {
	*Client
	observer  Observer
	namespace string
	// inputs caches the result of provide by key, path and format. An Upload without a Name means that the nodes read
	// the path directly.
	inputs    map[string]job.Upload
	pins      []*sender
	temporary []string // the uploads and results that Close discards
	gaveUp    bool     // the session no longer waits for nodes to join
	warned    bool     // it has said why nodes are unreachable
}

// NewSession returns a session, which the caller closes.
func NewSession(c *Client, o Observer) *Session {
	return &Session{Client: c, observer: o, inputs: map[string]job.Upload{}}
}

// Close unpins the session's uploads. It removes the results of its jobs, and the new uploads of any job whose Prepare
// failed.
func (s *Session) Close(ctx context.Context) {
	for _, pin := range s.pins {
		pin.close()
	}
	for _, name := range s.temporary {
		s.discard(ctx, name)
	}
}

// Prepare uploads those inputs of a job that the nodes cannot see, and records them in j.Uploads. For a scoring job,
// models are the opened models of j.Task. Nothing is uploaded for a stream job, since its files keep arriving.
func (s *Session) Prepare(ctx context.Context, j *job.Job, models ...*artifact.Model) error {
	if j.IsStream() {
		return nil
	}
	inputs, err := inputsOf(j, models)
	if err != nil {
		return err
	}
	before, uploads := len(s.temporary), map[string]job.Upload{}
	add := func(key, id string, provide func() (job.Upload, error)) (err error) {
		u, known := s.inputs[id]
		if !known {
			if u, err = provide(); err != nil {
				return err
			}
			s.inputs[id] = u
		}
		if u.Name != "" {
			uploads[key] = u
			j.Uploads.Inputs = uploads
		}
		return nil
	}
	for _, in := range inputs {
		id := fmt.Sprintln(in.key, in.source.Path, in.source.Format)
		if err := add(in.key, id, func() (job.Upload, error) { return s.provide(ctx, in) }); err != nil {
			return err
		}
	}
	if files := j.Model.CodeFiles(); j.Task == nil && len(files) > 0 {
		id := fmt.Sprintln(job.CodeKey, files, j.Model.CodeSHA256)
		if err := add(job.CodeKey, id, func() (job.Upload, error) { return s.provideCode(ctx, j) }); err != nil {
			return err
		}
	}
	s.temporary = s.temporary[:before]
	return s.redirectCheckpoints(ctx, j)
}

// redirectCheckpoints makes the nodes keep checkpoints in their own data directories if the servers do not share
// the job's checkpoint directory. They would otherwise create that client-side path on their disks. A job that uploads
// nothing and sets its own location is assumed to mean a path on the cluster, and is left alone.
func (s *Session) redirectCheckpoints(ctx context.Context, j *job.Job) error {
	c := j.Run.Checkpoint
	if c.Interval() == 0 || c.To != job.DefaultCheckpoints(j.Output) && !j.Uploads.HasData() {
		return nil
	}
	servers, err := s.probeOutput(ctx, c.To, server)
	if slices.ContainsFunc(servers, lacks) {
		j.Uploads.Checkpoints = s.namespace + digest(fmt.Sprintln(c.To, j.Output, j.Name))
	}
	return err
}

// RedirectResults makes the trainers keep a scoring job's output for download, unless they all share its output
// directory dir with this machine.
func (s *Session) RedirectResults(ctx context.Context, j *job.Job, dir string) error {
	trainers, err := s.probeOutput(ctx, dir, trainer)
	if !slices.ContainsFunc(trainers, lacks) {
		return err
	}
	if _, err := place(trainers); err != nil {
		return param.Errorf(param.Invalid, "--out %s: the cluster does not share this directory, and %w", j.Output, err)
	}
	j.Uploads.Results = s.namespace + digest(rand.Text())
	s.temporary = append(s.temporary, j.Uploads.Results)
	return nil
}

func lacks(n *parleyv1.NodeReport) bool { return !n.Has }

// probeOutput asks the nodes with a role whether they share a directory with this machine, by writing a marker file for
// them to look for. It returns no reports if dir is not a local path, or this user cannot write there.
func (s *Session) probeOutput(ctx context.Context, dir, role string) ([]*parleyv1.NodeReport, error) {
	if !filepath.IsAbs(dir) {
		return nil, nil
	}
	run := rand.Text()
	c, release := claim.Write(dir, run)
	defer release()
	if !c.Written {
		return nil, nil
	}
	probe := &parleyv1.SurveyRequest_Output{Output: &parleyv1.OutputProbe{Dir: dir, ClaimDir: c.Dir, Run: run}}
	return s.ask(ctx, &parleyv1.SurveyRequest{Subject: probe}, role, true)
}

var errNoNodes = param.Errorf(param.Retryable, "no node has the role")

// ask surveys the cluster, and returns the reports of the nodes with a role. If wait is set and no such node has joined
// yet, it waits for one, unless the coordinator sees the path. It returns no reports and no error if the wait times
// out, or if access is denied, which submitting the job will report.
func (s *Session) ask(ctx context.Context, r *parleyv1.SurveyRequest, role string, wait bool) (nodes []*parleyv1.NodeReport, err error) {
	wait = wait && !s.gaveUp
	announce := sync.OnceFunc(func() { s.observer.Note("waiting for a node with the role " + role) })
	err = s.retry(ctx, func(entry string) error {
		reply, err := s.survey(ctx, entry, r)
		if err != nil {
			return err
		}
		s.namespace, nodes = reply.Namespace, withRole(reply.Nodes, role)
		if wait && len(nodes) == 0 && slices.ContainsFunc(withRole(reply.Nodes, coordinator), lacks) {
			announce()
			s.warnOfUnreachable(ctx, role)
			return errNoNodes
		}
		return nil
	})
	if errors.Is(err, errNoNodes) || param.KindOf(err) == param.Denied {
		s.gaveUp = true
		return nil, nil
	}
	return nodes, err
}

// warnOfUnreachable tells the user, once, why the nodes with a role cannot be used.
func (s *Session) warnOfUnreachable(ctx context.Context, role string) {
	if s.Unreachable == nil || s.warned {
		return
	}
	for _, reason := range s.Unreachable(ctx, role) {
		s.warned = true
		s.observer.Warn(param.Warningf("unreachable_node", "%s", reason))
	}
}

// provide uploads an input unless every node that reads it sees the same files as this machine. The result has an empty
// Name if nothing was uploaded.
func (s *Session) provide(ctx context.Context, in input) (job.Upload, error) {
	path := in.source.Path
	u, files, unlisted := in.list(ctx)
	nodes, err := s.ask(ctx, in.probe(files), in.role, unlisted == nil)
	nodes = filter(nodes, lacks)
	if len(nodes) == 0 {
		return u, err
	}
	for _, n := range nodes {
		// Refuse here, or the job's error messages could quote a forbidden file.
		if err := n.Fault.Err(); param.KindOf(err) == param.Denied {
			return u, fmt.Errorf("node %s: %w", n.Node, err)
		}
	}
	without := filter(nodes, func(n *parleyv1.NodeReport) bool { return !n.HasPath })
	if unlisted != nil {
		if len(without) > 0 && !in.model && hasFiles(path.Full()) {
			return u, unlisted
		}
		return u, nil // either the path exists only on the cluster, or the job will report the error
	}
	u.Name, err = s.upload(ctx, path.Full(), files)
	if err != nil {
		return u, cmp.Or(ctx.Err(), s.explain(err, in, without))
	}
	if len(without) < len(nodes) {
		s.observer.Note(fmt.Sprintf("the nodes have their own %s, but the job reads that of this machine", path))
	}
	return u, nil
}

// explain turns the failure of an upload into an error for the user. without lists the nodes that have nothing at the
// input's path. If there are none, a lack of room or permission is only a warning, and the job reads the nodes' own
// copies: copying files to each node is a valid way to distribute large data.
func (s *Session) explain(err error, in input, without []*parleyv1.NodeReport) error {
	path, full := in.source.Path, param.KindOf(err) == param.Full
	switch {
	case len(without) == 0 && (full || errors.Is(err, fs.ErrPermission)):
		s.observer.Warn(param.Warningf("not_uploaded", "the job reads the nodes' own %s, which may differ from that "+
			"of this machine. That cannot be uploaded, because %v", path, err))
		return nil
	case !full:
		return fmt.Errorf("cannot upload %s: %w", path, err)
	case without[0].Fault != nil:
		return param.Errorf(param.Invalid, "node %s: %s: %v. It cannot be uploaded either, because %v",
			without[0].Node, strings.TrimSuffix(in.key, ".path"), without[0].Fault.Err(), err)
	}
	return param.Errorf(param.Invalid, "the cluster does not see %s. It cannot be uploaded, because %v", path, err)
}

// upload stores the files of an input, unless the trainers have them, and returns the name.
func (s *Session) upload(ctx context.Context, path string, files []string) (string, error) {
	began := time.Now()
	a, err := newArchive(path, files)
	if err == nil {
		err = s.checkLimits(ctx, a.size)
	}
	if err != nil {
		return "", err
	}
	read := func(doing string, w io.Writer) error {
		report := func(done Size) { s.observer.Progress(doing, path, done, Size(a.size)) }
		return a.write(io.MultiWriter(w, &meter{ctx: ctx, report: report}))
	}
	hash := xxh3.New()
	if err := read("hashing", hash); err != nil {
		return "", err
	}
	name := s.namespace + sum(hash)
	r, err := s.put(ctx, content{name: name, hash: sum(hash), size: a.size,
		write: func(w io.Writer) error { return read("uploading", w) }})
	if err != nil {
		return "", err
	}
	s.pins = append(s.pins, r.sender)
	if !r.needed {
		s.observer.Note(fmt.Sprintf("%s is already on the cluster", filepath.Base(path)))
		return name, nil
	}
	s.temporary = append(s.temporary, name)
	s.observer.Note(fmt.Sprintf("uploaded %s (%v) to %s in %.1f s",
		filepath.Base(path), Size(a.size), r.destination(), time.Since(began).Seconds()))
	return name, nil
}

// checkLimits fails early if an input exceeds --max-uploads on every trainer, before time is spent on hashing it.
func (s *Session) checkLimits(ctx context.Context, size int64) error {
	return s.retry(ctx, func(entry string) error {
		trainers, err := s.trainers(ctx, entry, "", size)
		if err == nil && !slices.ContainsFunc(trainers, func(n *parleyv1.NodeReport) bool { return n.Limit >= size }) {
			_, err = place(trainers)
		}
		return err
	})
}

// meter is a writer that only reports progress. It fails once ctx is canceled, which stops the copy.
type meter struct {
	ctx    context.Context
	report func(done Size)
	done   Size
}

func (m *meter) Write(p []byte) (int, error) {
	m.done += Size(len(p))
	m.report(m.done)
	return len(p), m.ctx.Err()
}
