package coordserver

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// Large dictionaries are not in a job's packed manifests, which only name their parts. Each part is a file in the job's
// directory until the job ends, so it survives whatever the manifests do: a restart, a Raft failover, and a backup.

// The name of a part's file is its SHA-256 between these.
const partPrefix, partSuffix = "dictionary-", ".bin"

func partFile(name dictionary.PartName) string { return partPrefix + name.SHA256 + partSuffix }

func isPartFile(name string) bool {
	return strings.HasPrefix(name, partPrefix) && strings.HasSuffix(name, partSuffix)
}

// GetDictionary gives a trainer a piece of a part of a job's dictionaries.
func (s *Server) GetDictionary(ctx context.Context, m *parleyv1.GetRowsRequest) (_ *parleyv1.GetRowsReply, err error) {
	s.awaitRecovery(ctx)
	id, want := param.JobID(m.GetJob()), m.GetDictionary()
	var parts []*dictionary.Part
	if packed := s.currentManifests(id, m.GetPass()); packed != nil {
		err = s.catch(id, func() { parts = packed.parts() })
	}
	if err != nil {
		return nil, err
	}
	for _, p := range parts {
		if p.SHA256 == want.GetSha256() {
			return &parleyv1.GetRowsReply{Data: p.AppendPiece(nil, want.GetFrom())}, nil
		}
	}
	return nil, param.Errorf(param.NotOwner, "job %s has no such dictionary on this coordinator", id)
}

// currentManifests returns the manifests of a running job's latest orders, or nil if it has none or the pass is wrong.
func (s *Server) currentManifests(id param.JobID, pass string) *packedManifests {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.jobs.byID[id]
	switch {
	case r == nil || r.over || r.pass != pass:
		return nil
	case r.packed == nil: // the orders came from an earlier coordinator
		return r.packedForTraining()
	}
	return r.packed
}

// commitParts persists parts. Each is a change of its own, so that Raft's log entries stay small.
func (st *jobStore) commitParts(id param.JobID, parts []*dictionary.Part, commit CommitFunc) error {
	defer runtime.KeepAlive(parts)
	for _, p := range parts {
		c := StoreChange{Job: string(id), Files: []FileWrite{{Name: partFile(p.PartName), Data: p.Bytes()}}}
		if err := st.commit(c, commit); err != nil {
			return err
		}
	}
	return nil
}

// loadDictionaries completes the unpacked manifests of a job, either of which may be nil.
func loadDictionaries(dir string, train, test *plan.Manifest) error {
	if train == nil {
		return nil
	}
	if test != nil && !slices.Equal(test.PartNames(), train.PartNames()) { // a crash between writing the two
		return errors.New("the training data and the test data have different ones")
	}
	err := loadParts(dir, train)
	if test != nil && len(test.Parts()) > 0 {
		test.Transform, test.Lists, test.TransformParts = train.Transform, train.Lists, nil
	}
	return err
}

// loadParts completes an unpacked manifest from the files in a job's directory.
func loadParts(dir string, m *plan.Manifest) error {
	var parts []*dictionary.Part
	for _, name := range m.PartNames() {
		file, err := os.Open(filepath.Join(dir, filepath.Base(partFile(name))))
		if err != nil {
			return err
		}
		part, err := dictionary.ReadPart(name, file)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		parts = append(parts, part)
	}
	return rpc.JoinParts(m, parts)
}

// eachPartFile calls visit with the path of each part in a job's directory. It is no error if files vanish meanwhile,
// since that means that the job has ended.
func eachPartFile(dir string, visit func(path string) error) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if err == nil && isPartFile(e.Name()) {
			err = visit(filepath.Join(dir, e.Name()))
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
