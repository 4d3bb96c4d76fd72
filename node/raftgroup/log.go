package raftgroup

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"parley/internal/storage/diskspace"
)

// The kinds of records in the log file.
const (
	entryRecord byte = iota + 1
	stateRecord
	snapshotRecord
)

const logFile = "log"

// compactBytes is the size above which the log file is compacted.
const compactBytes = 16 << 20

// writeAheadLog is the Raft log on disk. A record consists of a type, a length, a CRC32C and a protobuf
// message. A record torn by a crash ends the log: it was never acknowledged.
type writeAheadLog struct {
	disk   fileSystem
	file   syncFile
	size   int64
	limit  int64               // compactBytes, except in tests
	memory *raft.MemoryStorage // the log's contents, for raft.RawNode
}

// openLog reads the log, which is empty for a member that is in no group.
func openLog(d fileSystem) (*writeAheadLog, error) {
	j := &writeAheadLog{disk: d, limit: compactBytes, memory: raft.NewMemoryStorage()}
	var err error
	if j.file, err = d.open(logFile); err != nil {
		return nil, err
	}
	j.size, err = j.read()
	state, _, _ := j.memory.InitialState()
	first, _ := j.memory.FirstIndex()
	if raft.IsEmptyHardState(state) { // the first write was torn, and so never acknowledged
		j.size, j.memory = 0, raft.NewMemoryStorage()
	} else if last := first - 1; state.GetCommit() < last { // the write after a snapshot was torn
		state.Commit = &last
	}
	if err == nil {
		if err = j.file.Truncate(j.size); err == nil {
			_, err = j.file.Seek(j.size, io.SeekStart)
		}
	}
	if err != nil {
		return nil, errors.Join(err, j.file.Close())
	}
	return j, nil
}

// read replays all complete records, and returns the offset of their end.
func (j *writeAheadLog) read() (end int64, err error) {
	in := bufio.NewReader(j.file)
	for {
		var head [9]byte
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return end, nil
		}
		body := make([]byte, 0)
		if n := binary.LittleEndian.Uint32(head[1:]); n < 1<<30 {
			body = make([]byte, n)
		}
		if _, err := io.ReadFull(in, body); err != nil || crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(head[5:]) {
			return end, nil
		}
		if err := j.replay(head[0], body); err != nil {
			return end, fmt.Errorf("at byte %d: %w", end, err)
		}
		end += int64(len(head) + len(body))
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// replay applies one record to the in-memory storage.
func (j *writeAheadLog) replay(kind byte, body []byte) error {
	switch kind {
	case entryRecord:
		e := &raftpb.Entry{}
		if err := proto.Unmarshal(body, e); err != nil {
			return err
		}
		return j.memory.Append([]*raftpb.Entry{e})
	case stateRecord:
		s := &raftpb.HardState{}
		if err := proto.Unmarshal(body, s); err != nil {
			return err
		}
		return j.memory.SetHardState(s)
	case snapshotRecord:
		s := &raftpb.Snapshot{}
		if err := proto.Unmarshal(body, s); err != nil {
			return err
		}
		if err := j.memory.ApplySnapshot(s); !errors.Is(err, raft.ErrSnapOutOfDate) {
			return err
		}
		return nil
	}
	return fmt.Errorf("unknown record type %d", kind)
}

func (j *writeAheadLog) append(kind byte, m proto.Message) error {
	body, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	head := make([]byte, 9, 9+len(body))
	head[0] = kind
	binary.LittleEndian.PutUint32(head[1:], uint32(len(body)))
	binary.LittleEndian.PutUint32(head[5:], crc32.Checksum(body, castagnoli))
	n, err := j.file.Write(append(head, body...))
	j.size += int64(n)
	return err
}

// save persists the snapshot, entries and hard state of r. It must precede sending r's messages.
func (j *writeAheadLog) save(r *raft.Ready) error {
	if !raft.IsEmptySnap(r.Snapshot) {
		if err := errors.Join(j.append(snapshotRecord, r.Snapshot), j.memory.ApplySnapshot(r.Snapshot)); err != nil {
			return err
		}
	}
	for _, e := range r.Entries {
		if err := j.append(entryRecord, e); err != nil {
			return err
		}
	}
	if r.HardState != nil && !raft.IsEmptyHardState(r.HardState) {
		if err := errors.Join(j.append(stateRecord, r.HardState), j.memory.SetHardState(r.HardState)); err != nil {
			return err
		}
	}
	if err := j.memory.Append(r.Entries); err != nil || !r.MustSync && raft.IsEmptySnap(r.Snapshot) {
		return err
	}
	return j.file.Sync()
}

// uncompacted reports whether the log still starts with the group's first entry.
func (j *writeAheadLog) uncompacted() bool {
	first, _ := j.memory.FirstIndex()
	return first == 1
}

// compact rewrites the file without the applied entries up to index. A member that needs them gets a snapshot.
func (j *writeAheadLog) compact(index uint64, members *raftpb.ConfState) error {
	snapshot, err := j.memory.CreateSnapshot(index, members, nil)
	if errors.Is(err, raft.ErrSnapOutOfDate) { // one was made for a member that is behind
		snapshot, err = j.memory.Snapshot()
		index = snapshot.GetMetadata().GetIndex()
	}
	if err == nil {
		err = j.memory.Compact(index)
	}
	if err != nil && !errors.Is(err, raft.ErrCompacted) {
		return err
	}
	last, err := j.memory.LastIndex()
	if err != nil {
		return err
	}
	var entries []*raftpb.Entry
	if last > index {
		if entries, err = j.memory.Entries(index+1, last+1, 1<<62); err != nil {
			return err
		}
	}
	state, _, err := j.memory.InitialState()
	if err != nil {
		return err
	}
	next := *j
	next.size = 0
	next.file, err = replaceFile(j.disk, logFile, func(f syncFile) error {
		next.file = f
		err := errors.Join(next.append(snapshotRecord, snapshot), next.append(stateRecord, state))
		for _, e := range entries {
			err = errors.Join(err, next.append(entryRecord, e))
		}
		return err
	})
	if err != nil {
		return err
	}
	old := j.file
	j.file, j.size = next.file, next.size
	return old.Close()
}

// fileSystem holds a member's files. The simulated one loses unsynced writes in a crash.
type fileSystem interface {
	// open opens a file for reading and writing, and creates it durably if necessary.
	open(name string) (syncFile, error)
	// rename replaces a file atomically and durably.
	rename(from, to string) error
}

type syncFile interface {
	io.ReadWriteSeeker
	Truncate(size int64) error
	Sync() error
	Close() error
}

// replaceFile atomically rewrites a file and returns it open.
func replaceFile(d fileSystem, name string, write func(syncFile) error) (syncFile, error) {
	f, err := d.open(name + ".new")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Truncate(0), write(f), f.Sync()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := d.rename(name+".new", name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// osDirectory is a fileSystem backed by a real directory.
type osDirectory string

func (d osDirectory) open(name string) (syncFile, error) {
	f, err := os.OpenFile(filepath.Join(string(d), name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := d.sync(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (d osDirectory) rename(from, to string) error {
	return errors.Join(os.Rename(filepath.Join(string(d), from), filepath.Join(string(d), to)), d.sync())
}

// sync makes the names in the directory durable.
func (d osDirectory) sync() error { return diskspace.Sync(string(d)) }
