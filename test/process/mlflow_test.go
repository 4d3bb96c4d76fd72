package process

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// acceptAll starts a tracking server that has no runs and accepts everything. take returns the requests since its
// last call.
func acceptAll(t *testing.T) (url string, take func() string) {
	var mu sync.Mutex
	var requests strings.Builder
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		mu.Lock()
		defer mu.Unlock()
		requests.WriteString(q.RequestURI + " " + q.Header.Get("Authorization") + " " + q.Header.Get("X-MLflow-Workspace") + " " + string(body) + "\n")
		io.WriteString(w, `{"experiment": {"experiment_id": "1"}, "run": {"info": {"run_id": "r", "status": "RUNNING"}}}`)
	}))
	t.Cleanup(server.Close)
	return server.URL, func() string {
		mu.Lock()
		defer mu.Unlock()
		defer requests.Reset()
		return requests.String()
	}
}

// TestMLflow: a coordinator and parley runs log the same job under the same identity. Package mlflow tests the rest.
func TestMLflow(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	url, take := acceptAll(t)
	agent := parley(t, "agent", "--bind", "127.0.0.1:0", "--data-dir", t.TempDir(), "--mlflow", url)
	agent.Env = append(agent.Env, "MLFLOW_EXPERIMENT_NAME=shop", "MLFLOW_TRACKING_TOKEN=sesame", "MLFLOW_WORKSPACE=team")
	p.ok("train", "job.yaml", "--cluster", startAgentCommand(t, agent).Bind)
	var live string
	eventually(p.t, "the end of the run", func() bool { live += take(); return strings.Contains(live, `"status":"FINISHED"`) })
	if !strings.Contains(live, "experiment_name=shop Bearer sesame team") {
		t.Errorf("the environment is ignored:\n%s", live)
	}

	if with, without := p.ok("runs", "out", "--mlflow", url), p.ok("runs", "out"); with != without {
		t.Errorf("--mlflow changes the table:\n%s", with)
	}
	later := take()
	for _, pattern := range []string{`"parley.run","value":"\w+"`, `"progressive_loss","value":[^}]*"step":2`, `"train_auc","value":[^}]*`, `"optimizer.rate","value":"[^"]+"`, p.report("out").ModelSHA256} {
		if found := regexp.MustCompile(pattern).FindString(later); found == "" || !strings.Contains(live, found) {
			t.Errorf("%s: parley runs sent\n%s\nthe coordinator sent\n%s", pattern, later, live)
		}
	}

	events := p.read("out/events.jsonl")
	p.write("out/events.jsonl", strings.Replace(events, `"code":"done"`, `"code":"failed"`, 1))
	if out, sent := p.ok("runs", "out", "--mlflow", url), take(); out != "" || !strings.Contains(sent, `"status":"FAILED"`) || strings.Contains(sent, "train_auc") {
		t.Errorf("a failed job beside an earlier report: %s\n%s", out, sent)
	}
	p.write("out/events.jsonl", events[:strings.IndexByte(events, '\n')+1])
	p.refused(exitUsage, "out: not a finished run: its last job is still running, or its process was killed", "runs", "out", "--mlflow", url)
	os.Remove(p.path("out/events.jsonl"))
	if p.ok("runs", "out", "--mlflow", url); !strings.Contains(take(), `"status":"FINISHED"`) {
		t.Error("a run without events is not logged")
	}
	p.refused(exitUsage, `--mlflow: "mlruns" is not the address of a tracking server, such as http://127.0.0.1:5000`, "agent", "--bind", "127.0.0.1:0", "--mlflow", "mlruns")
}
