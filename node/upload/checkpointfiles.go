package upload

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// CheckpointsDir has a directory for each job.Uploads.Checkpoints, with the files that this node holds of it. They
	// are never evicted, but are removed with their job.
	CheckpointsDir = "checkpoints/"
	// checkpointAge is how long a node keeps checkpoints whose job the coordinator does not know, as after it has lost its
	// data directory.
	checkpointAge = 30 * 24 * time.Hour
)

// checkpointName matches such a directory, or a file in it. No element begins with a dot, so none leads out of it.
var checkpointName = regexp.MustCompile(`^checkpoints/([0-9a-f]{32}-[0-9a-f]{32})(/[^./\\][^/\\]*){0,2}$`)

func isCheckpoint(name string) bool { return strings.HasPrefix(name, CheckpointsDir) }

// authorizeCall is Authorize for the name in a request, which may also be that of a checkpoint's file. A node that is
// only a trainer holds what servers send it, but may not ask for checkpoints, just as it may not fetch models.
func authorizeCall(ctx context.Context, name string) error {
	by, match := pki.CallerOf(ctx), checkpointName.FindStringSubmatch(name)
	if match == nil {
		return Authorize(by, name)
	}
	if by != nil && by.Node && !by.May(coordinator, server) {
		return param.Errorf(param.Denied, "permission denied for %s: checkpoints require the role ps", by.Name)
	}
	return Authorize(by, match[1])
}

// holdsCheckpoints reports whether this node stores the files of checkpoints.
func (s *Store) holdsCheckpoints() bool { return s.config.Server || s.config.Limit > 0 }

// filesBelow lists a directory of the store, which need not exist.
func (s *Store) filesBelow(dir string) map[string]*parleyv1.HeldFile {
	files := map[string]*parleyv1.HeldFile{}
	_ = fs.WalkDir(os.DirFS(s.path(dir)), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			return nil
		}
		if info, err := e.Info(); err == nil { // otherwise it has just been pruned
			files[name] = &parleyv1.HeldFile{Size: info.Size(), Stamp: info.ModTime().Unix()}
		}
		return nil
	})
	return files
}

// expireCheckpoints removes the checkpoints that are older than checkpointAge, except for the directory inUse and those of
// the jobs that the coordinator retains.
func (s *Store) expireCheckpoints(ctx context.Context, inUse string) {
	entries, _ := os.ReadDir(s.path(CheckpointsDir)) // the directory may not exist yet
	ask := sync.OnceValues(func() (usage, error) { return s.askUsage(ctx) })
	for _, e := range entries {
		info, err := e.Info()
		if dir := CheckpointsDir + e.Name(); err == nil && dir != inUse && time.Since(info.ModTime()) > checkpointAge {
			if u, err := ask(); err == nil && !slices.Contains(u.names, e.Name()) {
				os.RemoveAll(s.path(dir))
			}
		}
	}
}

// createCheckpointFile returns the temporary file for a file of a checkpoint. What servers write is limited only by the
// disk. What a client sends must also fit into the limit of uploads, together with the checkpoints that are here.
func (s *Store) createCheckpointFile(ctx context.Context, h *parleyv1.PutHeader) (*partial, error) {
	if h.FromServer && s.holdsCheckpoints() {
		if err := diskspace.Claim(s.config.Dir, 0, h.Size); err != nil {
			return nil, err
		}
		return s.createTemp()
	}
	held := int64(0)
	for _, f := range s.filesBelow(CheckpointsDir) {
		held += f.Size
	}
	if h.Size >= s.config.Limit-held {
		return nil, param.Errorf(param.Full, "its checkpoints would exceed its --max-uploads of %v", Size(s.config.Limit))
	}
	return s.create(ctx, h.Size)
}

// removeCheckpoints removes a file or a directory of checkpoints, and the directory above it if that is then empty.
func (s *Store) removeCheckpoints(name string) error {
	err := os.RemoveAll(s.path(name))
	s.mu.Lock() // partial.commit may have just created that directory
	defer s.mu.Unlock()
	os.Remove(filepath.Dir(s.path(name)))
	return err
}
