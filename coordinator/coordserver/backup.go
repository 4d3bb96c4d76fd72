package coordserver

// This file streams the files of the job store: for a user's backup (Backup), and for the snapshot that brings another
// member of a Raft group up to date (Stored). Each message has a piece of one file, under the name JOB/FILE.
//
// The store has a directory for each job, with its state, its events, and either its outcome or, while it runs, the
// manifests that describe its training and test data. Large dictionaries, such as lists of categories, are not in the
// manifests. They lie beside them in parts, which are files named by their hash (dictionaries.go).

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// backupPiece is the most bytes of a file in one message. That is far below the limit of a message, and large enough to
// make the overhead of each negligible.
const backupPiece = 1 << 20

// Backup writes all pending changes, and then streams the files of all jobs. Those of one job are consistent with each
// other. Only the leader serves it.
func (s *Server) Backup(_ *parleyv1.BackupRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	if !s.persists() {
		return param.Errorf(param.Invalid, "this coordinator does not persist jobs: there is nothing to back up")
	}
	// A new leader must first have loaded its jobs. The argument of writeAll includes the jobs that would otherwise
	// wait before retrying a failed write.
	s.awaitRecovery(stream.Context())
	s.writer.writeAll(true)
	s.mu.Lock()
	jobs := slices.Clone(s.jobs.all)
	err := s.lead.check() // a follower has no jobs, so its backup would be empty
	s.mu.Unlock()
	if err != nil {
		return err
	}
	for _, r := range jobs {
		files, err := s.store.filesOf(r.id)
		if err == nil {
			err = s.store.sendJob(string(r.id), files, stream.Send)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DoneJob reports whether a file of Backup is the outcome of a job that has trained a model, and returns that job and
// the address of the node that has written its model. An outcome with a fault is that of a job that has failed or was
// stopped. One with Task is that of a scoring job, which has no model.
func DoneJob(name string, data []byte) (id, modelAt string, done bool) {
	id, file, _ := strings.Cut(name, "/")
	o := &parleyv1.Outcome{}
	done = file == outcomeFile && proto.Unmarshal(data, o) == nil && o.GetFault() == nil && !o.GetTask()
	return id, o.GetModel(), done
}

// filesOf reads the files of a job, other than the parts of its dictionaries. There are none if it has been removed. It
// holds off the storeWriter meanwhile, so that the files belong together.
func (st *jobStore) filesOf(id param.JobID) (map[string][]byte, error) {
	st.writing.Lock()
	defer st.writing.Unlock()
	files := map[string][]byte{}
	for _, name := range []string{stateFile, trainFile, testFile, eventsFile, outcomeFile} {
		data, err := os.ReadFile(filepath.Join(st.dir, string(id), name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		files[name] = data
	}
	return files, nil
}

// Stored sends the files of all jobs in the store, whether or not this coordinator is the leader. It does not block
// writes. The files may therefore include changes made during the call, which is harmless because the receiver applies
// those changes again and they are idempotent.
func (s *Server) Stored(send func(*parleyv1.FetchReply) error) error {
	jobs, err := os.ReadDir(s.store.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range jobs {
		if !entry.IsDir() {
			continue
		}
		files, err := readJobDir(filepath.Join(s.store.dir, entry.Name()))
		if err == nil {
			err = s.store.sendJob(entry.Name(), files, send)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readJobDir reads the files of a job, but not the parts of its dictionaries. A large file is written in several Raft
// entries, whose pieces collect in a file that ends in .part. Such files are included, since the receiver will get only
// the remaining pieces. It starts over if a file vanishes meanwhile, and returns nil if the directory is gone.
func readJobDir(dir string) (map[string][]byte, error) {
	for {
		entries, err := os.ReadDir(dir)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		files := map[string][]byte{}
		for _, e := range entries {
			// isPartFile matches the parts of dictionaries, which sendJob adds, and not the files that end in .part.
			if strings.HasPrefix(e.Name(), ".") || isPartFile(e.Name()) { // the former are temporary files
				continue
			}
			if files[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name())); err != nil {
				break
			}
		}
		if !errors.Is(err, fs.ErrNotExist) { // else a file was renamed meanwhile
			return files, err
		}
	}
}

// sendJob sends the given files of a job, and then the parts of its dictionaries. These never change, so they need no lock,
// and are read one at a time.
func (st *jobStore) sendJob(job string, files map[string][]byte, send func(*parleyv1.FetchReply) error) error {
	if err := sendFiles(job, files, send); err != nil {
		return err
	}
	return eachPartFile(filepath.Join(st.dir, job), func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return sendFiles(job, map[string][]byte{filepath.Base(path): data}, send)
	})
}

// sendFiles sends files in the order of their names, in pieces of backupPiece. An empty file gets one message too.
func sendFiles(job string, files map[string][]byte, send func(*parleyv1.FetchReply) error) error {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		data := files[name]
		for first := true; first || len(data) > 0; first = false {
			n := min(len(data), backupPiece)
			if err := send(&parleyv1.FetchReply{Name: job + "/" + name, Data: data[:n]}); err != nil {
				return err
			}
			data = data[n:]
		}
	}
	return nil
}
