package agent

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
	parleyv1 "parley/proto/parley/v1"
)

// ModelsDir is the directory, in a node's data directory, with a model directory for each job.
const ModelsDir = "jobs"

func modelDir(dataDir string) string { return filepath.Join(dataDir, ModelsDir) }

// ModelService serves the model directories of this node. It is safe for concurrent use.
type ModelService struct {
	parleyv1.UnimplementedModelsServer
	// Spares return directories for models that do not fit in the data directory, in the order of preference. They are
	// set before the node runs.
	Spares []func() (string, error)

	dir   string
	moved sync.Map // the directories of the models that are in a spare one, by job ID
	// growing has the *artifact.Growth of each model that is being written, by job ID.
	growing sync.Map

	// These describe the plans that ExpectModels was last given: their number, and the size of their stored dictionaries.
	expected, dictionaryBytes atomic.Int64
}

// writeElsewhere writes the model of a job to the first spare directory that takes it. If none does, it returns full,
// which is the error of the data directory.
func (m *ModelService) writeElsewhere(id string, full error, write func(dir string) error) error {
	for _, spare := range m.Spares {
		parent, err := spare()
		if err != nil {
			continue
		}
		dir := filepath.Join(modelDir(parent), id)
		if err = diskspace.Retry(dir, func() error { return write(dir) }); !diskspace.IsFull(err) {
			m.moved.Store(id, dir)
			return err
		}
	}
	return full
}

// Of returns the directory of a job's model.
func (m *ModelService) Of(id string) (string, error) {
	if id == "" || filepath.Base(id) != id || id == "." || id == ".." {
		return "", param.Errorf(param.Invalid, "invalid job ID %q", id)
	}
	if dir, ok := m.moved.Load(id); ok {
		return dir.(string), nil
	}
	return filepath.Join(m.dir, id), nil
}

// Has reports whether the model of a job is here.
func (m *ModelService) Has(id string) bool {
	dir, err := m.Of(id)
	if err == nil {
		_, err = os.Stat(filepath.Join(dir, artifact.ModelDir, artifact.ModelFile))
	}
	return err == nil
}

// Forget removes the model of a job, if it is here. Whoever copies it meanwhile gets an error. A large model takes a
// while, so callers do not wait for it.
func (a *Agent) Forget(id string) {
	dir, err := a.models.Of(id)
	if err != nil {
		return
	}
	if err := os.RemoveAll(dir); err != nil {
		a.config.Logger.Error("cannot delete the model of a removed job", "job", id, "error", err)
	}
}

// forgetCheckpoints removes this node's files of the checkpoints with a name of job.Uploads, unless that is empty.
func (a *Agent) forgetCheckpoints(name string) {
	if name == "" {
		return
	}
	if err := a.config.Uploads.Checkpoints(name).RemoveOwn(); err != nil {
		a.config.Logger.Error("cannot delete the checkpoints of a removed job", "error", err)
	}
}

// evictedFile takes the place of a model that has given way on a full disk. It contains the job's output.
const evictedFile = "evicted"

// Evict deletes models that have been delivered, the oldest first, until they add up to so many bytes. It returns how many
// it has freed. deliveredTo returns the output that has a job's model, or "" if the copy here may be the only one.
func (m *ModelService) Evict(bytes int64, deliveredTo func(param.JobID) string) (freed int64) {
	entries, _ := os.ReadDir(m.dir) // without the directory there is nothing to free
	var jobs []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && m.Has(e.Name()) {
			jobs = append(jobs, info)
		}
	}
	slices.SortFunc(jobs, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for ; len(jobs) > 0 && freed < bytes; jobs = jobs[1:] {
		if output := deliveredTo(param.JobID(jobs[0].Name())); output != "" {
			freed += m.MarkEvicted(jobs[0].Name(), output)
		}
	}
	return freed
}

// MarkEvicted replaces a job's model, if it is here, by a note that names its output. It returns the model's size.
func (m *ModelService) MarkEvicted(id, output string) (freed int64) {
	dir := filepath.Join(m.dir, id)
	model := filepath.Join(dir, artifact.ModelDir)
	freed = diskspace.Below(model)
	_ = os.Remove(filepath.Join(model, artifact.ModelFile)) // first, so that nobody begins to fetch a part of it
	if os.RemoveAll(model) != nil {
		return 0
	}
	_ = os.MkdirAll(dir, 0o755)
	_ = os.WriteFile(filepath.Join(dir, evictedFile), []byte(output), 0o644) // without it, the model is just not found
	return freed
}

// EvictedTo returns the output of a job whose model has given way here, and otherwise "".
func (m *ModelService) EvictedTo(id string) string {
	dir, err := m.Of(id)
	if err != nil {
		return ""
	}
	output, _ := os.ReadFile(filepath.Join(dir, evictedFile))
	return string(output)
}

// fetchPiece is the number of bytes in one message of Fetch.
const fetchPiece = 1 << 20

// Fetch streams the files of a job's model; model.json comes last, so that a
// copy that has it is whole. It leaves out the files that the client holds with the same content.
func (m *ModelService) Fetch(r *parleyv1.FetchRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	id := r.GetJob()
	dir, err := m.Of(id)
	if err != nil {
		return err
	}
	model, err := artifact.Open(dir)
	if output := m.EvictedTo(id); err != nil && output != "" {
		return param.Errorf(param.Invalid, "the cluster has deleted its copy of the model of job %s to make room on a "+
			"full disk, since it had been delivered to %s: take it from there", id, output)
	}
	if err != nil {
		return param.Errorf(param.NotOwner, "the model of job %s is not on this node: %w", id, err)
	}
	for _, name := range model.FileNames() {
		if held := r.GetHeld()[name]; held != "" && held == model.Files[name] {
			continue
		}
		if err := sendFile(stream, filepath.Join(model.Dir(), name)); err != nil {
			return err
		}
	}
	return nil
}

// SendPrepared responds to an early FetchRequest with some files, which may be nil.
func SendPrepared(files *artifact.Prepared, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	for name, text := range files.Files {
		for piece := range slices.Chunk(text, fetchPiece) {
			if err := stream.Send(&parleyv1.FetchReply{Name: name, Data: piece, Size: int64(len(text))}); err != nil {
				return err
			}
		}
	}
	return nil
}

// follow lets SendGrowing follow the next save of a job's model, until end is called.
func (m *ModelService) follow(id param.JobID, model *artifact.Model) (end func()) {
	growth := artifact.GrowthOf(model)
	m.growing.Store(id, growth)
	return func() { m.growing.CompareAndDelete(id, growth) }
}

// leastGrowingBytes is the size of the parameter files from which SendGrowing sends them. A smaller model is copied
// quickly enough once it is finished.
const leastGrowingBytes = 16 << 20

// SendGrowing responds to an early FetchRequest with the parameter files of a large model that this node is writing. It
// sends nothing at other times.
func (m *ModelService) SendGrowing(r *parleyv1.FetchRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	growth, ok := m.growing.Load(param.JobID(r.GetJob()))
	if !ok {
		return nil
	}
	send := func(p artifact.FilePiece) error {
		return stream.Send(&parleyv1.FetchReply{Name: p.Name, Data: p.Data, Size: p.Size, Seek: p.Seek})
	}
	return growth.(*artifact.Growth).Follow(stream.Context(), leastGrowingBytes, r.GetHeld(), make([]byte, fetchPiece), send)
}

func sendFile(stream grpc.ServerStreamingServer[parleyv1.FetchReply], path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	name := filepath.Base(path)
	buffer := make([]byte, fetchPiece)
	for {
		n, err := f.Read(buffer)
		if n > 0 {
			if err := stream.Send(&parleyv1.FetchReply{Name: name, Data: buffer[:n], Size: info.Size()}); err != nil {
				return err
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
