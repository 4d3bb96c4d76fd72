package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/internal/param"
	"parley/internal/storage/diskspace"
	parleyv1 "parley/proto/parley/v1"
)

const (
	partialPattern = "partial-*"
	// downloadTime is how long after their last use a job's results are safe from eviction, so that the client can
	// download them after the job has ended.
	downloadTime = time.Hour
	// Uploads leave 5% of the disk free for models and temporary files, but no more than maxDiskReserve bytes.
	maxDiskReserve = 1 << 30
)

// StoreConfig says where a node keeps uploads, and how much space they may take.
type StoreConfig struct {
	Dir   string // created with the first upload
	Limit int64  // the most bytes to store; 0 turns uploads off on this node
	// Server says that the node is a parameter server, which holds checkpoints whatever its Limit.
	Server bool
	// Disk returns the total and available bytes of the file system. If it fails, only Limit is enforced.
	Disk func() (size, free int64, err error)
	// InUse asks the coordinator for the names of the uploads that unfinished jobs use.
	InUse func(context.Context) ([]string, error)
}

// Store is a node's directory of uploads. It has no other persistent state: a file's modification time is its last use.
type Store struct {
	config StoreConfig
	// mu is also held while files are listed, renamed or removed, so that the space accounting is exact.
	mu struct {
		sync.Mutex
		pins     map[string]int
		reserved map[*partial]int64 // the final sizes of the files that are being received
	}
}

// NewStore returns the store, and removes the partial files that an earlier process has left in it.
func NewStore(config StoreConfig) *Store {
	leftovers, _ := fs.Glob(os.DirFS(config.Dir), partialPattern) // cannot fail, since the pattern is valid
	s := &Store{config: config}
	s.mu.pins, s.mu.reserved = map[string]int{}, map[*partial]int64{}
	for _, name := range leftovers {
		os.RemoveAll(s.path(name))
	}
	return s
}

func (s *Store) path(name string) string { return filepath.Join(s.config.Dir, name) }

// pin keeps an upload, which need not exist yet, from being removed until release is called.
func (s *Store) pin(name string) (release func()) {
	if isCheckpoint(name) { // it is never evicted, and its modification time is its stamp
		return func() {}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.pins[name]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		_ = os.Chtimes(s.path(name), time.Time{}, time.Now()) // record the use; this fails if the upload never arrived
		s.mu.pins[name]--
		if s.mu.pins[name] == 0 {
			delete(s.mu.pins, name)
		}
	}
}

// readAt fills p from an upload.
func (s *Store) readAt(p []byte, name string, offset int64) error {
	defer s.pin(name)()
	f, err := os.Open(s.path(name))
	if err != nil {
		return err
	}
	defer f.Close() // the error does not matter, since the file was only read
	_, err = f.ReadAt(p, offset)
	return err
}

// listLocked returns the uploads, the least recently used first.
func (s *Store) listLocked() (files []fs.FileInfo) {
	entries, _ := os.ReadDir(s.config.Dir) // the directory may not exist yet
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && validName.MatchString(e.Name()) {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	return files
}

// usage is the coordinator's list of the uploads in use, with the time of asking. Under the zero value, every upload
// counts as in use.
type usage struct {
	names []string
	asked time.Time
}

func (s *Store) askUsage(ctx context.Context) (usage, error) {
	asked := time.Now()
	names, err := s.config.InUse(ctx)
	if err != nil {
		return usage{}, param.Errorf(param.Retryable, "cannot ask the coordinator which uploads are in use: %w", err)
	}
	return usage{names, asked}, nil
}

// unusedLocked reports whether an upload may be removed. One that was used after the coordinator was asked must stay,
// since it may belong to a job that was submitted since.
func (s *Store) unusedLocked(f fs.FileInfo, u usage) bool {
	listed, _ := NameInJob(f.Name())
	return s.mu.pins[f.Name()] == 0 && f.ModTime().Before(u.asked) && !slices.Contains(u.names, listed)
}

// findRoom chooses the uploads to evict so that size more bytes fit, and calls doLocked with them while holding s.mu.
// It asks the coordinator only if something must be evicted. It returns a param.Full error if the bytes cannot fit.
func (s *Store) findRoom(ctx context.Context, size int64, doLocked func(victims []string)) error {
	try := func(u usage) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		victims, err := s.victimsLocked(size, u)
		if err == nil {
			doLocked(victims)
		}
		return err
	}
	if size > s.config.Limit {
		return param.Errorf(param.Full, "%v exceed its --max-uploads of %v", Size(size), Size(s.config.Limit))
	}
	if try(usage{}) == nil {
		return nil
	}
	u, err := s.askUsage(ctx)
	if err != nil {
		return err
	}
	if err = try(u); errors.Is(err, errDiskTooFull) { // caches and delivered models have to give way too
		total, _, _ := s.config.Disk()
		_ = diskspace.Claim(s.config.Dir, 0, size+min(total/20, maxDiskReserve)) // try reports what is still missing
		return try(u)
	}
	return err
}

var errDiskTooFull = errors.New("its disk is too full")

func (s *Store) victimsLocked(size int64, u usage) (victims []string, err error) {
	files := s.listLocked()
	quota, disk := s.config.Limit, s.config.Limit
	// unwritten is the reserved space that has not been written yet. It is measured before the free space, so that a
	// concurrent write is counted twice rather than not at all.
	var unwritten int64
	for p, reserved := range s.mu.reserved {
		quota -= reserved
		unwritten += reserved
		if info, err := p.Stat(); err == nil { // the bytes already written are no longer in the free space
			unwritten -= min(info.Size(), reserved)
		}
	}
	for _, f := range files {
		quota -= f.Size()
	}
	if total, free, err := s.config.Disk(); err == nil {
		disk = free - unwritten - min(total/20, maxDiskReserve)
	}
	for _, f := range files {
		_, isResult := NameInJob(f.Name())
		awaitsDownload := isResult && time.Since(f.ModTime()) < downloadTime
		if size > min(quota, disk) && s.unusedLocked(f, u) && !awaitsDownload {
			victims = append(victims, f.Name())
			quota, disk = quota+f.Size(), disk+f.Size()
		}
	}
	switch {
	case size > quota:
		return nil, param.Errorf(param.Full, "%v do not fit into its --max-uploads of %v, of which %v are in use",
			Size(size), Size(s.config.Limit), Size(s.config.Limit-quota))
	case size > disk:
		return nil, param.Errorf(param.Full, "%w, with space for %v of the %v %s", errDiskTooFull,
			Size(max(disk, 0)), Size(size), s.place())
	}
	return victims, nil
}

// discard removes an upload, or all results of a job, unless they are in use. Checkpoints are removed in any case.
func (s *Store) discard(ctx context.Context, name string) error {
	if isCheckpoint(name) {
		return s.removeCheckpoints(name)
	}
	u, err := s.askUsage(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.listLocked() {
		if listed, _ := NameInJob(f.Name()); listed == name && s.unusedLocked(f, u) {
			err = errors.Join(err, os.Remove(s.path(f.Name())))
		}
	}
	return err
}

// partial is a temporary file in the store. The caller closes it.
type partial struct {
	*os.File
	store *Store
}

// create returns a temporary file, and evicts uploads to reserve size bytes for it.
func (s *Store) create(ctx context.Context, size int64) (*partial, error) {
	p, err := s.createTemp()
	if err != nil {
		return nil, err
	}
	err = s.findRoom(ctx, size, func(victims []string) {
		for _, name := range victims {
			os.Remove(s.path(name))
		}
		s.mu.reserved[p] = size
	})
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (s *Store) createTemp() (*partial, error) {
	if err := os.MkdirAll(s.config.Dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(s.config.Dir, partialPattern)
	return &partial{File: f, store: s}, err
}

// sparing returns a writer of the file that leaves the last of the disk to the results of jobs.
func (p *partial) sparing() io.Writer { return diskspace.NewWriter(p.Name(), p) }

// commit gives the file its name and stamp, and syncs the directories so that this is durable. It does nothing once ctx
// has ended, since the checkpoints of a finished job may have been removed already.
func (p *partial) commit(ctx context.Context, h *parleyv1.PutHeader) (err error) {
	s, path := p.store, p.store.path(h.Name)
	if isCheckpoint(h.Name) {
		err = os.Chtimes(p.Name(), time.Time{}, time.Unix(h.Stamp, 0))
	}
	s.mu.Lock()
	if err = cmp.Or(err, ctx.Err()); err == nil {
		err = cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.Rename(p.Name(), path))
	}
	delete(s.mu.reserved, p)
	s.mu.Unlock()
	for name := h.Name; name != "." && err == nil; name = filepath.Dir(name) {
		err = diskspace.Sync(s.path(filepath.Dir(name)))
	}
	return err
}

// close removes the file, unless it was committed.
func (p *partial) close() {
	p.Close()
	os.Remove(p.Name())
	p.store.mu.Lock()
	defer p.store.mu.Unlock()
	delete(p.store.mu.reserved, p)
}

// explainFull converts a disk-full error to one of the kind param.Full, and returns other errors unchanged.
func (s *Service) explainFull(err error) error {
	if diskspace.IsFull(err) {
		return s.noRoom(param.Errorf(param.Full, "there is no space left on its disk %s", s.Store.place()))
	}
	return err
}

// place ends a message about a full disk.
func (s *Store) place() string {
	place := "in " + s.config.Dir + " (choose another place with --data-dir)"
	if held := diskspace.Below(s.path(CheckpointsDir)); held >= 1e6 {
		place += fmt.Sprintf(". Checkpoints that have no other copy take %v there: parley status shows their jobs, and "+
			"parley job rm ID frees those of a stopped job", Size(held))
	}
	return place
}

func (s *Service) noRoom(why error) error {
	if s.Store.config.Server && s.Store.config.Limit == 0 {
		return noRoom("server "+s.Node, why)
	}
	return noRoom("trainer "+s.Node, why)
}

// noRoom explains why a node, given by its role and name, does not take a file.
func noRoom(node string, why error) error {
	return param.Errorf(param.KindOf(why), "%s has no room: %v. Make room there, or %s", node, why, sharedStorage)
}
