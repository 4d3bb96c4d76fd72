package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	"parley/internal/diagnostics/require"
)

// put copies a model over what is in a folder, file by file.
func put(t *testing.T, dir, name string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(testdata+name))); err != nil {
		t.Fatal(err)
	}
}

func watching(t *testing.T) (s *tested, dir string) {
	dir = t.TempDir()
	put(t, dir, "homes")
	return newTested(t, func(c *Config) { c.Models, c.Watch = []Entry{{Loader: folder(dir)}}, 5*time.Millisecond }), dir
}

// TestSwaps: while versions come, each request is answered by one of them alone. Old ones leave the memory.
func TestSwaps(t *testing.T) {
	s, dir := watching(t)
	first := weak.Make(s.models[0].live.current.Load().Scorer)
	s.listen()
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for range 2 {
		clients.Go(func() {
			for ctx.Err() == nil {
				w := s.ask(homes, many(`[100,"Oslo"]`, 600))
				if text := w.Body.String(); w.Code != 200 || strings.Count(text, strings.Split(text, ",")[1]) != 600 {
					t.Errorf("%d %s", w.Code, text)
				}
			}
		})
	}
	for version := 2; version <= 6; version++ {
		put(t, dir, []string{"dearer", "homes"}[version%2])
		s.metric(fmt.Sprintf(`model_version{model="homes",role="live"} %d`, version))
	}
	stop()
	clients.Wait()
	s.expect(200, "[529.99", "/v1/models/homes/versions/6:predict", oslo)
	if runtime.GC(); first.Value() != nil {
		t.Error("the first version is still in memory")
	}
}

func TestBadVersions(t *testing.T) {
	s, dir := watching(t)
	for _, c := range []struct {
		model, file string
		spoil       func([]byte) []byte
		said        string
	}{
		{"dearer", "params.safetensors", func(b []byte) []byte { return b[:len(b)/2] }, "params.safetensors was changed"},
		{"dearer", "params.safetensors", func(b []byte) []byte { b[len(b)-1]++; return b }, "params.safetensors was changed"},
		{"dearer", "model.json", func(b []byte) []byte { return b[:100] }, "unexpected end"},
		{"dearer", "model.json", func(b []byte) []byte { return bytes.Replace(b, []byte(`"format": 1`), []byte(`"format": 9`), 1) }, "format 9 is newer"},
		{"cities", "model.json", bytes.Clone, "it predicts the most probable class"},
		{"../../test/process/testdata/0.1.0/trained/model", "model.json", bytes.Clone, "it requires the field"},
	} {
		put(t, dir, c.model)
		content, err := os.ReadFile(filepath.Join(dir, c.file))
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, c.file), c.spoil(content), 0o644)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			s.reload(t.Context(), "homes", s.models[0].live)
			s.expect(200, "[430]", homes, oslo)
			s.expect(200, c.said, "/v1/models", "")
			s.metric(`model_stale{model="homes",role="live"} 1`)
		}
	}
	s.metric(`refused_versions_total{model="homes",role="live"} 6`)
	put(t, dir, "homes")
	s.reload(t.Context(), "homes", s.models[0].live)
	s.metric(`model_stale{model="homes",role="live"} 0`)
	s.metric(`model_version{model="homes",role="live"} 1`)
}

func TestShadow(t *testing.T) {
	s := newTested(t, func(c *Config) {
		for i, name := range []string{"dearer", "clicks", "cities", "news"} {
			c.Models[i].Shadow = folder(testdata + name)
		}
	})
	s.expect(200, `"Oslo","Bergen"]`, "/v1/models/cities:predict", many("[100,430],[100,380]", 200))
	s.expect(200, "0.66", "/v1/models/news:predict", many(`"moon rocket","ice","goal"`, 100))
	for range shadowQueue { // no shadow runs yet, and nobody waits for one
		s.expect(200, "[430]", homes, oslo)
	}
	s.metric(`shadow_skipped_rows_total{model="homes"} 2`)
	s.listen()
	s.metric(`shadow_difference_bucket{model="homes",le="1000"} 1022`)
	s.metric(`shadow_difference_bucket{model="homes",le="10"} 0`)
	s.metric(`shadow_difference_bucket{model="cities",le="0"} 400`)
	s.metric(`shadow_difference_bucket{model="news",le="0"} 300`)
	s.metric("buffer_bytes 0\n")
}

// gated is a location whose versions after the first fail a requirement.
type gated struct {
	folder
	loads int
}

func (g *gated) Load(ctx context.Context) (Loaded, error) {
	if g.loads++; g.loads > 1 {
		return Loaded{}, fmt.Errorf("%w: mae<2", require.ErrUnmet)
	}
	return g.folder.Load(ctx)
}

func TestFailedRequirement(t *testing.T) {
	dir := t.TempDir()
	put(t, dir, "homes")
	g := &gated{folder: folder(dir)}
	s := newTested(t, func(c *Config) { c.Models = []Entry{{Loader: g}} })
	put(t, dir, "dearer")
	for range 3 {
		s.reload(t.Context(), "homes", s.models[0].live)
	}
	if g.loads != 2 {
		t.Errorf("the new version was evaluated %d times", g.loads-1)
	}
	s.expect(200, "[430]", homes, oslo)
	s.expect(200, "requirement not met: mae", "/v1/models", "")
	s.metric(`failed_requirements_total{model="homes",role="live"} 1`)
	s.metric(`refused_versions_total{model="homes",role="live"} 1`)
	s.metric(`model_stale{model="homes",role="live"} 1`)
}
