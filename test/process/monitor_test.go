package process

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// askMonitor returns the status and the body of a response.
func askMonitor(t *testing.T, method, url, token string) (int, string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Authorization", "Bearer "+token)
	reply, err := (&http.Client{Timeout: time.Minute}).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	body, _ := io.ReadAll(reply.Body)
	return reply.StatusCode, string(body)
}

// checkMonitor checks the endpoint of a command whose job runs on so many members, and then interrupts the command.
func checkMonitor(t *testing.T, command *background, members int) {
	t.Helper()
	var url, id string
	eventually(t, "the command prints its URL", func() bool {
		url = regexp.MustCompile(`http://127[0-9.:]+`).FindString(command.errOut.String())
		return url != ""
	})
	eventually(t, "the metrics have the job and all members", func() bool {
		_, text := askMonitor(t, "GET", url+"/metrics", "")
		if m := regexp.MustCompile(`parley_job_rounds{parley_job="(.*)"} [1-9]`).FindStringSubmatch(text); m != nil {
			id = m[1]
		}
		return id != "" && strings.Count(text, "parley_node_info{") == members &&
			strings.Count(text, "go_goroutines{node=") == members
	})
	// A token that an open endpoint does not need must not reach the cluster, which would reject it.
	if code, page := askMonitor(t, "GET", url+"/jobs/"+id, "x"); code != 200 || strings.Contains(page, `id="stop"`) {
		t.Errorf("the job's page has the status %d, or a button to stop it:\n%s", code, page)
	}
	for path, method := range map[string]string{"": "DELETE", "/stop": "POST", "/scale": "POST", "/model": "GET"} {
		if code, text := askMonitor(t, method, url+"/v1/jobs/"+id+path, ""); code != http.StatusForbidden {
			t.Errorf("%s %s: status %d: %s", method, path, code, text)
		}
	}
	taken := runParley(t, "train", jobFile(t), "output="+t.TempDir(), "--http", strings.TrimPrefix(url, "http://"))
	if taken.code != exitUsage || !strings.Contains(taken.stderr, "choose another address") {
		t.Errorf("a second command on the same port: %+v", taken)
	}
	command.cmd.Process.Signal(os.Interrupt)
	if o := waitFor(t, command, patience); o.code != exitInterrupted {
		t.Errorf("%+v", o)
	}
}

func TestMonitor(t *testing.T) {
	args := func() []string {
		return []string{"train", jobFile(t), "output=" + t.TempDir(), "optimizer={kind: adagrad}", "run.epochs=10000",
			"--http", "127.0.0.1:0"}
	}
	checkMonitor(t, startParley(t, append(args(), "--trainers", "1")...), 3)
	ranks := newScheduler(t, 2).startAll(args()...)
	checkMonitor(t, ranks[0].background, 2)
	if o := ranks[1].ends(exitInterrupted); strings.Contains(o.stderr, "http://") {
		t.Errorf("rank 1 has an endpoint too: %s", o.stderr)
	}
}
