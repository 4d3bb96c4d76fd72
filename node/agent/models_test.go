package agent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/internal/artifact"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

func TestDeliveredModelsGiveWayOldestFirst(t *testing.T) {
	m := &ModelService{dir: t.TempDir()}
	for age, id := range []string{"a-newest", "c-newer", "b-older", "only-copy"} {
		model := filepath.Join(m.dir, id, artifact.ModelDir)
		os.MkdirAll(model, 0o755)
		os.WriteFile(filepath.Join(model, artifact.ModelFile), make([]byte, 100), 0o644)
		os.Chtimes(filepath.Dir(model), time.Time{}, time.Now().Add(-time.Duration(age)*time.Hour))
	}
	deliveredTo := func(id param.JobID) string { return map[bool]string{true: "runs/" + string(id)}[id != "only-copy"] }
	if freed := m.Evict(150, deliveredTo); freed != 200 || !m.Has("a-newest") || m.Has("b-older") || m.Has("c-newer") {
		t.Errorf("%d bytes were freed, or not those of the oldest two", freed)
	}
	if freed := m.Evict(1e9, deliveredTo); freed != 100 || !m.Has("only-copy") {
		t.Errorf("%d more bytes were freed", freed)
	}
	if err := m.Fetch(&parleyv1.FetchRequest{Job: "b-older"}, nil); err == nil || !strings.Contains(err.Error(), "runs/b-older") {
		t.Errorf("fetching an evicted model: %v", err)
	}
}

// sentFiles collects the files of a Fetch.
type sentFiles struct {
	grpc.ServerStream
	texts   map[string][]byte
	onPiece func() // may be nil
}

func (s *sentFiles) Context() context.Context { return context.Background() }

func (s *sentFiles) Send(m *parleyv1.FetchReply) error {
	s.texts[m.GetName()] = append(s.texts[m.GetName()], m.GetData()...)
	if s.onPiece != nil {
		s.onPiece()
	}
	return nil
}

// TestFetchLeavesOutHeldFiles: a file that was sent early is sent again only if it has changed.
func TestFetchLeavesOutHeldFiles(t *testing.T) {
	m := &ModelService{dir: t.TempDir()}
	files := map[string][]byte{artifact.BaselineFile: make([]byte, fetchPiece+1), artifact.VocabularyFile: []byte("a\n")}
	model := &artifact.Model{Kind: "linear", Job: []byte("{}"), Columns: 1, Tensors: []artifact.Tensor{
		{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
		{Name: "weights", DType: artifact.Float32, Shape: []int64{1}}}}
	fill := func(w *artifact.Writer) error { return w.Float32([]float32{1, 2}) }
	panics.Must(artifact.Save(filepath.Join(m.dir, "j"), model, files, fill, false))

	files[artifact.VocabularyFile] = []byte("b\n")
	early := &sentFiles{texts: map[string][]byte{}}
	panics.Must(0, SendPrepared(panics.Must(artifact.Prepare(files, kind.Of("linear"), 1, nil)), early))
	request := &parleyv1.FetchRequest{Job: "j", Held: map[string]string{}}
	for name, text := range early.texts {
		request.Held[name] = fmt.Sprintf("%x", sha256.Sum256(text))
	}
	late := &sentFiles{texts: map[string][]byte{}}
	panics.Must(0, m.Fetch(request, late))
	want := []string{artifact.ModelFile, artifact.ParamsFile, artifact.VocabularyFile}
	if got := slices.Sorted(maps.Keys(late.texts)); !slices.Equal(got, want) {
		t.Errorf("the files %q were sent, want %q", got, want)
	}
}

// TestSendGrowing: the parameters are sent only while their model is being saved, and only if they are large.
func TestSendGrowing(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot rename a directory with open files")
	}
	m := &ModelService{dir: t.TempDir()}
	send := func(id param.JobID, onPiece func()) []byte {
		stream := &sentFiles{texts: map[string][]byte{}, onPiece: onPiece}
		if err := m.SendGrowing(&parleyv1.FetchRequest{Job: string(id)}, stream); err != nil {
			t.Error(err)
		}
		return stream.texts[artifact.ParamsFile]
	}
	for columns, isSent := range map[int64]bool{1: false, leastGrowingBytes / 4: true} {
		model := &artifact.Model{Kind: "linear", Job: []byte("{}"), Columns: columns, Tensors: []artifact.Tensor{
			{Name: "bias", DType: artifact.Float32, Shape: []int64{1}},
			{Name: "weights", DType: artifact.Float32, Shape: []int64{columns}}}}
		var reader sync.WaitGroup
		var got []byte
		fill := func(w *artifact.Writer) error {
			if send("other", nil) != nil {
				t.Error("another job gets the parameters")
			}
			begun := make(chan struct{}) // closed at the first piece, or at the end if there is none
			begin := sync.OnceFunc(func() { close(begun) })
			reader.Go(func() {
				defer begin()
				got = send("j", begin)
			})
			<-begun
			return w.Float32(slices.Repeat([]float32{1}, int(1+columns)))
		}
		end := m.follow("j", model)
		saved := panics.Must(artifact.Save(t.TempDir(), model, nil, fill, false))
		end()
		reader.Wait()
		var want []byte
		if isSent {
			want = panics.Must(os.ReadFile(filepath.Join(saved.Dir(), artifact.ParamsFile)))
		}
		if !bytes.Equal(got, want) {
			t.Errorf("with %d columns, %d bytes were sent, or others than the %d wanted", columns, len(got), len(want))
		}
		if _, remains := m.growing.Load(param.JobID("j")); remains {
			t.Error("the save is remembered after its end")
		}
	}
}
