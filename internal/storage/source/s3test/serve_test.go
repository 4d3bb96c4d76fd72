package s3test

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestServe: a server takes its model from a bucket, and the next one when a job has written it there.
func TestServe(t *testing.T) {
	w, output := newWork(t, build(t), gateway, sparse()), bucket(t)+"/served"
	w.write(t, "row.svm", "3:1 25:2\n")
	w.ok(t, "train", "job.yaml", "output="+output)
	c := exec.Command(w.parley, "serve", output, "--http", "127.0.0.1:0", "--watch", "50ms")
	c.Env = w.environment
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer c.Wait()
	defer c.Process.Signal(os.Interrupt)
	defer http.DefaultClient.CloseIdleConnections()
	var ready struct{ HTTP string }
	if err := json.NewDecoder(out).Decode(&ready); err != nil {
		t.Fatal(err)
	}
	var published string // the header of the last answer
	answers := func() bool {
		r, err := http.Post("http://"+ready.HTTP+"/invocations", "text/libsvm", strings.NewReader("3:1 25:2"))
		if err != nil || r.StatusCode != http.StatusOK {
			t.Fatal(r, err)
		}
		defer r.Body.Close()
		published = r.Header.Get("Parley-Model-Version")
		text, _ := io.ReadAll(r.Body)
		return strings.Contains(string(text), "["+strings.TrimSpace(w.ok(t, "predict", output, "row.svm"))+"]")
	}
	if !answers() {
		t.Fatal("the answer is not that of parley predict")
	}
	w.ok(t, "train", "job.yaml", "output="+output, "run.epochs=1", "--force")
	for deadline := time.Now().Add(time.Minute); !answers(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the new model is not served")
		}
	}
	if published != "" {
		t.Errorf("a model that was not published has the version %s", published)
	}

	// The promotion keeps the served model as version 1, and the rollback publishes it again.
	w.ok(t, "train", "job.yaml", "output=other")
	commands := [][]string{{"model", "promote", "other", output}, {"model", "rollback", output, "--to", "1"}}
	for i, command := range commands {
		w.ok(t, command...)
		want := strconv.Itoa(2 + i)
		for deadline := time.Now().Add(time.Minute); !answers() || published != want; time.Sleep(50 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("version %q is served instead of %s", published, want)
			}
		}
	}
}
