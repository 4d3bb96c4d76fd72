package httpapi

import (
	"archive/tar"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/artifact"
	"parley/internal/param"
)

// keeping is a node whose jobs that are done have a model of model/testdata. It comes in pieces, with or without its sizes.
func keeping(t *testing.T, model string, sizes bool) *fakeNode {
	f := finished(t)
	f.fetch = func(write func(string, int64, []byte) error) error {
		m, err := artifact.Open(filepath.Join("../../model/testdata", model))
		if err != nil {
			return err
		}
		files, err := os.ReadDir(m.Dir())
		for _, file := range files {
			text, _ := os.ReadFile(filepath.Join(m.Dir(), file.Name()))
			for piece := range slices.Chunk(text, 100) {
				if err := write(file.Name(), int64(len(text))*int64(boolValue(sizes)), piece); err != nil {
					return err
				}
			}
		}
		return err
	}
	return f
}

func TestDownload(t *testing.T) {
	for _, sizes := range []bool{true, false} {
		w, dir := ask(keeping(t, "homes", sizes).handler(), "GET", "/v1/jobs/a-1/model", ""), t.TempDir()
		if w.Code != 200 || w.Header().Get("Content-Type") != "application/x-tar" || w.Header().Get("Content-Disposition") != `attachment; filename="a-1.tar"` {
			t.Fatalf("%d %v %s", w.Code, w.Header(), w.Body)
		}
		os.Mkdir(filepath.Join(dir, "model"), 0o755)
		archive := tar.NewReader(w.Body)
		for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
			if err != nil {
				t.Fatal(err)
			}
			text, _ := io.ReadAll(archive)
			os.WriteFile(filepath.Join(dir, h.Name), text, 0o644)
		}
		if _, err := artifact.Verify(filepath.Join(dir, "model")); err != nil {
			t.Errorf("sizes %t: %v", sizes, err)
		}
	}
}

func TestNoDownload(t *testing.T) {
	f := finished(t)
	f.jobs["f-1"], f.jobs["t-1"] = &Job{ID: "f-1", Phase: "failed"}, &Job{ID: "t-1", Phase: "done", Task: "predict"}
	f.fetch = func(func(string, int64, []byte) error) error { return param.Errorf(param.NotOwner, "not here") }
	get := func(id string) *httptest.ResponseRecorder {
		return ask(f.handler(), "GET", "/v1/jobs/"+id+"/model", "")
	}
	checkProblem(t, get("none"), 404, "no job")
	checkProblem(t, get("c-1"), 409, "is training, and has no model yet")
	checkProblem(t, get("f-1"), 409, "is failed, and has no model")
	checkProblem(t, get("t-1"), 409, "applies a model")
	checkProblem(t, get("a-1"), 503, "not here")
	f.fetch = func(write func(string, int64, []byte) error) error { return write("../x", 1, []byte("x")) }
	checkProblem(t, get("a-1"), 500, "invalid name")

	f.fetch = func(write func(string, int64, []byte) error) error { return write("short", 9, []byte("x")) }
	defer func() {
		if got := recover(); got != http.ErrAbortHandler {
			t.Errorf("half a model ends with %v", got)
		}
	}()
	get("a-1")
}

func TestModelPage(t *testing.T) {
	f := keeping(t, "news", true)
	h := f.handler()
	text := ask(h, "GET", "/jobs/a-1/model", "").Body.String()
	checkText(t, text, `<iframe class="browser"`, "rocket", "/web/topics.js", "!&lt;style")
	if f.fetch = nil; ask(h, "GET", "/jobs/a-1/model", "").Body.String() != text {
		t.Error("the view has changed")
	}
	checkText(t, ask(h, "GET", "/jobs/c-1/model", "").Body.String(), "has no model yet")
	f.fetch = func(write func(string, int64, []byte) error) error { return write("large", 1<<30, []byte("x")) }
	if text := ask(h, "GET", "/jobs/b-1/model", "").Body.String(); !strings.Contains(text, "too large to be drawn") {
		t.Error(text)
	}
}
