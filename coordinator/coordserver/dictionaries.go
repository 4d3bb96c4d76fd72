package coordserver

// This file serves and stores large dictionaries (docs/adr/0061-dictionaries-in-parts.md). They are not in a job's
// packed manifests, which only name their parts, so trainers fetch the parts with GetDictionary. The storeWriter writes
// each part to a file in the job's directory, where it stays until the job ends. So it survives whatever the manifests
// do: a restart, a Raft failover, and a backup.
//
// A manifest (plan.Manifest) describes a dataset, and is packed, as compressed JSON, for orders and for the store. It
// has the fitted transform, which turns raw rows into features. The dictionaries are the transform's long lists of
// categories and ids (Lists), and the transform's own JSON if that is large (TransformParts). A part is an immutable
// share of those bytes, named by its SHA-256.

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

// The name of a part's file is its SHA-256 between these. A file therefore never changes, and writing it twice is
// harmless.
const (
	partPrefix = "dictionary-"
	partSuffix = ".bin"
)

// partFile returns the name of a part's file in its job's directory.
func partFile(name dictionary.PartName) string { return partPrefix + name.SHA256 + partSuffix }

// isPartFile reports whether a file name is one that partFile returns.
func isPartFile(name string) bool {
	return strings.HasPrefix(name, partPrefix) && strings.HasSuffix(name, partSuffix)
}

// GetDictionary gives a trainer a piece of a part of a job's dictionaries. The request names the part by its hash, and
// must have the job's secret. The piece begins at the request's offset From.
func (s *Server) GetDictionary(ctx context.Context, m *parleyv1.GetRowsRequest) (_ *parleyv1.GetRowsReply, err error) {
	// A new leader must first have loaded its jobs.
	s.awaitRecovery(ctx)
	id := param.JobID(m.GetJob())
	want := m.GetDictionary()
	var part *dictionary.Part
	if packed := s.currentManifests(id, m.GetPass()); packed != nil {
		// catch returns a panic as an error, so that it does not end the coordinator.
		err = s.catch(id, func() { part = packed.find(want.GetSha256()) })
	}
	if err != nil {
		return nil, err
	}
	if part != nil {
		return &parleyv1.GetRowsReply{Data: part.AppendPiece(nil, want.GetFrom())}, nil
	}
	return nil, param.Errorf(param.NotOwner, "job %s has no such dictionary on this coordinator", id)
}

// find returns the part with a hash, or nil. It packs the fitted data only if the dictionaries have no such part.
func (p *packedManifests) find(sha256 string) *dictionary.Part {
	for _, parts := range []func() []*dictionary.Part{p.parts, p.fitted} {
		for _, part := range parts() {
			if part.SHA256 == sha256 {
				return part
			}
		}
	}
	return nil
}

// currentManifests returns the manifests of a job's latest orders. It returns nil if the job is unknown or over, or if
// pass is not its secret.
func (s *Server) currentManifests(id param.JobID, pass string) *packedManifests {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.jobs.byID[id]
	switch {
	case r == nil || r.over || r.pass != pass:
		return nil
	// This coordinator has packed none yet, so the trainer has its orders from an earlier one. packedForTraining takes
	// the manifests that the job trains with from its machine.
	case r.packed == nil:
		return r.packedForTraining()
	}
	return r.packed
}

// commitParts persists parts. Each is a change of its own, so that Raft's log entries stay small. commit appends an
// entry to the Raft log, and is unused without a Raft group.
func (st *jobStore) commitParts(id param.JobID, parts []*dictionary.Part, commit CommitFunc) error {
	defer runtime.KeepAlive(parts) // their bytes may be a mapping, which lasts only while they are reachable
	for _, p := range parts {
		c := StoreChange{Job: string(id), Files: []FileWrite{{Name: partFile(p.PartName), Data: p.Bytes()}}}
		if err := st.commit(c, commit); err != nil {
			return err
		}
	}
	return nil
}

// loadDictionaries completes the unpacked manifests of a job, either of which may be nil, with the parts in its
// directory.
func loadDictionaries(dir string, train, test *plan.Manifest) error {
	if train == nil {
		return nil
	}
	if test != nil && !slices.Equal(test.PartNames(), train.PartNames()) { // a crash between writing the two
		return errors.New("the training data and the test data have different ones")
	}
	var parts []*dictionary.Part
	for _, name := range train.PartNames() {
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
	return joinParts(train, test, parts)
}

// joinParts completes unpacked manifests, given the parts of train.PartNames. test may be nil.
func joinParts(train, test *plan.Manifest, parts []*dictionary.Part) error {
	err := rpc.JoinParts(train, parts)
	if test != nil && len(test.Parts()) > 0 { // it has the same transform, so the two share one copy
		test.Transform = train.Transform
		test.Lists = train.Lists
		test.TransformParts = nil
	}
	return err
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
