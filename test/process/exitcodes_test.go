package process

import (
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// codes notes which exit codes of commands have been seen.
type codes struct {
	commands commands
	keys     map[string]bool // such as "parley train 2"
}

// seenElsewhere are the codes that other tests see, or none, and why.
var seenElsewhere = map[string]string{
	"parley serve 0":          "TestServeTokens",
	"parley train 130":        "TestInterruptEmbedded",
	"parley tune 130":         "TestTuneInterrupted",
	"parley model summary 0":  "TestSummary",
	"parley model summary 1":  "TestSummary",
	"parley model rollback 0": "TestRollback",
	"parley model rollback 1": "TestRollbackIsRefused",
	"parley model rollback 2": "TestRollbackIsRefused",
	"parley wait 4":           "TestPublishOnCluster",
	"parley recommend 0":      "TestRecommend",
	"parley recommend 1":      "TestRecommendRefuses",
	"parley recommend 2":      "TestRecommendRefuses",
	"parley recommend 3":      "it ends as predict does",
	"parley resume 0":         "TestAllKilled",
	"parley resume 1":         "it ends as train does",
	"parley resume 130":       "it ends as train does",
	"parley job resume 1":     "it ends as train does",
	"parley job resume 130":   "it ends as train does",
	"parley job events 1":     "it takes 30 s",
	"parley job events 130":   "it ends as wait does",
	"parley agent 0":          "TestAgentTerminated",
	"parley dev 0":            "TestDev",
	"parley health 1":         "TestHealth",
	"parley bench parse 0":    "it takes 20 s",
	"parley bench ps 0":       "TestBenchPS",
	"parley job stop 1":       "it takes 20 s",
	"parley coordinators 0":   "TestLeaderKilled",
	"parley coordinators 1":   "TestRestoreGroup",
	"parley login 0":          "TestTokens",
	"parley logout 0":         "TestTokens",
}

// TestExitCodes: every exit code that the help of a command has is one that it ends
// with, and it ends with no others.
func TestExitCodes(t *testing.T) {
	longTest(t)
	p, seen := newPlace(t), codes{documentedCommands(t), map[string]bool{}}
	newsFile(p)
	node := startNode(t, "--http", "127.0.0.1:0", "--chaos", "slow=20x", "--data-dir", p.path("data")) // a job that runs leaves us the processor
	gone := freeAddress(t)
	ends := func(code int, says, line string) {
		t.Helper()
		line = strings.NewReplacer("CLUSTER", "--cluster "+node.Bind, "GONE", "--cluster "+gone).Replace(line)
		seen.check(t, p.run(strings.Fields(line)...), code, says, line)
	}
	ends(0, "", "train job.yaml")
	ends(0, "", "train news.yaml output=news")
	for _, model := range []string{"out", "news"} {
		if err := os.CopyFS(p.path("damaged-"+model), os.DirFS(p.path(model))); err != nil {
			t.Fatal(err)
		}
		p.write("damaged-"+model+"/model/params.safetensors", "damaged")
	}
	p.write("broken/model/model.json", "{")
	p.write("bad.svm", "1 2:1 2:1\n")
	p.write("empty/README", "")
	p.write("unreadable/versions/1/model.json", "{}")
	p.write("unreadable/versions/1/report.json/README", "")
	for _, c := range []struct {
		code       int
		says, line string
	}{
		{0, "", "train job.yaml output=fetched CLUSTER"},
		{1, "the model has diverged", "train job.yaml output=x model.kind=linear optimizer.kind=sgd optimizer.rate=1e9 run.epochs=50"},
		{2, "there is no such file", "train none.yaml"},
		{3, "no response from", "train job.yaml output=x GONE"},
		{4, "the model is rejected", "train job.yaml output=daily data.holdout=0.2 run.publish.require=auc>1"},
		{0, "", "model promote out daily"},
		{1, "damaged-out", "model promote damaged-out daily"},
		{2, "none", "model promote none daily"},
		{0, "", "model versions daily"},
		{1, "is a directory", "model versions unreadable"},
		{2, "has no published versions", "model versions empty"},
		{0, "", "tune job.yaml model.l2=0,1e-4 --trials 2"},
		{1, "the model has diverged", "tune job.yaml --force model.l2=0,1e-4 model.kind=linear optimizer.kind=sgd optimizer.rate=1e9 run.epochs=50"},
		{2, "nothing to tune", "tune job.yaml"},
		{3, "no response from", "tune job.yaml --force model.l2=0,1e-4 GONE"},
		{2, "no checkpoint", "resume empty"},
		{3, "no response from", "resume job-000000 GONE"},
		{2, "no such job on the cluster", "resume job-000000 CLUSTER"},
		{2, "address already in use", "agent --bind " + node.Bind},
		{2, "is not host:port", "agent --bind here"},
		{2, "an agent failed to start", "dev --nodes 1 --bind " + node.Bind},
		{0, "", "health --http " + node.HTTP},
		{2, "host:port: give", "health --http here"},
		{3, "no response", "health --http " + gone},
		{0, "", "status CLUSTER"},
		{2, "host:port: give", "status --cluster http://here"},
		{0, "", "jobs CLUSTER"},
		{2, "host:port: give", "jobs --cluster http://here"},
		{3, "no response from", "jobs GONE"},
		{2, "has one coordinator", "coordinators CLUSTER"},
		{2, "has one coordinator", "coordinators --remove 5d CLUSTER"},
		{3, "no response from", "coordinators GONE"},
		{3, "no response from", "coordinators --remove 5d GONE"},
		{0, "", "version"},
		{2, "takes no arguments", "version x"},
		{3, "no response from", "status GONE"},
		{0, "", "runs out"},
		{1, "cannot log out to MLflow", "runs out --mlflow http://" + node.HTTP},
		{2, "not a finished run", "runs none"},
		{1, "damaged-out", "serve damaged-out --http 127.0.0.1:0"},
		{2, "no finished model", "serve none --http 127.0.0.1:0"},
		{2, "choose another address", "serve out --http " + node.HTTP},
		{2, "two models are named", "serve out out --http 127.0.0.1:0"},
		{2, "cannot be the shadow", "serve out --shadow news --http 127.0.0.1:0"},
		{2, "must name its model", "serve out news --shadow out --http 127.0.0.1:0"},
		{2, "has no topics", "serve out --corpus news.jsonl --http 127.0.0.1:0"},
		{2, "must be positive", "serve out --max-rows 0"},
		{2, "needs labeled rows", "serve out --require auc>0.5"},
		{4, "requirement not met: auc<0.5", "serve out --require auc<0.5 --require-data train.svm --http 127.0.0.1:0"},
		{0, "", "predict out train.svm"},
		{1, "damaged-out", "predict damaged-out train.svm"},
		{2, "no such file", "predict out none.svm"},
		{3, "no response from", "predict out train.svm --out gone.parquet GONE"},
		{0, "", "evaluate out train.svm --require auc>0.5"},
		{1, "damaged-out", "evaluate damaged-out train.svm"},
		{2, "invalid requirement", "evaluate out train.svm --require auc"},
		{3, "no response from", "evaluate out train.svm GONE"},
		{4, "requirement not met: auk>0", "evaluate out train.svm --require auk>0"},
		{0, "", "transform news news.jsonl"},
		{1, "damaged-news", "transform damaged-news news.jsonl"},
		{2, "has no topics", "transform out news.jsonl"},
		{3, "no response from", "transform news news.jsonl --out gone.parquet GONE"},
		{0, "", "topics news"},
		{1, "damaged-news", "topics damaged-news"},
		{2, "has no topics", "topics out"},
		{0, "", "similar news news.jsonl hockey"},
		{1, "damaged-news", "similar damaged-news news.jsonl hockey"},
		{2, "has no topics", "similar out news.jsonl hockey"},
		{0, "", "model show out"},
		{1, "damaged-out", "model show damaged-out"},
		{2, "there is no finished model", "model show none"},
		{2, "train it with model.inference=true", "model summary out"},
		{0, "", "model verify out"},
		{1, "params.safetensors was changed", "model verify damaged-out"},
		{2, "there is no finished model", "model verify none"},
		{0, "", "model export out --to csv --out x.csv"},
		{1, "params.safetensors was changed", "model export damaged-out --to csv --out x.csv"},
		{2, "give --to", "model export out"},
		{0, "", "data profile train.svm"},
		{2, "no such file", "data profile none.svm"},
		{2, "the formats are", "data profile train.svm --format xls"},
		{0, "", "data check job.yaml"},
		{2, "failed validation", "data check job.yaml data.train.path=bad.svm"},
		{0, "", "data convert train.svm train.csv"},
		{1, "broken", "data convert train.svm y.csv --model broken"},
		{2, "exists", "data convert train.svm train.csv"},
		{0, "", "job schema"},
		{2, "takes no arguments", "job schema x"},
		{0, "", "completion fish"},
		{2, "unknown shell", "completion csh"},
		{0, "", "help train"},
		{2, "unknown command", "help none"},
		{2, "--dir none: cannot write there", "bench parse --dir none"},
		{2, "must be between 1 and 64", "bench ps --servers 0"},
		{0, "", "keys create keys"},
		{2, "never overwritten", "keys create keys"},
		{0, "", "keys rotate --keys keys"},
		{2, "at least", "keys rotate --keys keys --keep 1s"},
		{3, "no response from", "keys rotate --token @keys/admin.token GONE"},
		{0, "", "token create --role read --name ann --keys keys"},
		{2, "give --role", "token create --keys keys"},
		{3, "no response from", "token create --role read --token @keys/admin.token GONE"},
		{0, "", "token list --keys keys"},
		{2, "no such file", "token list --keys none"},
		{3, "no response from", "token list --token @keys/admin.token GONE"},
		{0, "", "token revoke ann --keys keys"},
		{2, "unknown token", "token revoke ann --keys keys"},
		{3, "no response from", "token revoke ann --token @keys/admin.token GONE"},
		{2, "invalid token", "login --token x " + gone},
		{3, "no response from", "login --token @keys/admin.token " + gone},
		{2, "no token is saved", "logout " + gone},
	} {
		ends(c.code, c.says, c.line)
	}
	done := strings.TrimSpace(p.ok("train", "job.yaml", "--detach", "--cluster", node.Bind))
	ends(0, "", "wait CLUSTER "+done)
	ends(0, "", "job fetch CLUSTER "+done+" copy")
	ends(0, "", "backup cluster.tar CLUSTER")
	ends(2, "exists", "backup cluster.tar CLUSTER")
	ends(3, "no response from", "backup other.tar GONE")
	ends(0, "", "restore cluster.tar --data-dir restored")
	ends(2, "already contains jobs", "restore cluster.tar --data-dir restored")
	p.write("cut.tar", p.read("cluster.tar")[:9_000])
	ends(1, "corrupt backup", "restore cut.tar --data-dir another")
	if err := os.RemoveAll(p.path("data/jobs/" + done)); err != nil {
		t.Fatal(err)
	}
	ends(1, "is not on this node", "backup other.tar CLUSTER")
	running := strings.TrimSpace(p.ok("train", "job.yaml", "--detach", "--cluster", node.Bind, "run.epochs=1000000"))
	ends(1, "has not ended", "wait CLUSTER --timeout 300ms "+running)
	ends(1, "only a job that has completed successfully", "job fetch CLUSTER "+running+" none")
	seen.check(t, interruptedWait(p), exitInterrupted, "interrupted", "wait")
	ends(2, "only a job that has failed", "job resume CLUSTER "+running)
	ends(2, "stop it first", "job rm CLUSTER "+running)
	for _, line := range []string{"job show", "job why", "job profile", "job scale --servers 1", "job stop"} {
		ends(0, "", line+" CLUSTER "+running)
	}
	for _, line := range []string{"job events", "job resume --detach", "job rm"} {
		ends(0, "", line+" CLUSTER "+running)
	}
	for _, line := range []string{"wait", "job show", "job events", "job why", "job profile", "job stop", "job resume", "job rm"} {
		ends(2, "no job", line+" job-000000 CLUSTER")
		ends(3, "no response from", line+" job-000000 GONE")
	}
	ends(2, "nothing to change", "job scale job-000000 CLUSTER")
	ends(3, "no response from", "job scale job-000000 --servers 1 GONE")
	ends(2, "no job", "job fetch job-000000 x CLUSTER")
	ends(3, "no response from", "job fetch job-000000 x GONE")
	seen.check(t, devWithoutAgents(p), exitFailed, "all nodes have exited", "dev")
	seen.complete(t)
}

// check compares the end of a command with what was to come, and with its help.
func (seen codes) check(t *testing.T, o outcome, code int, says, line string) {
	t.Helper()
	if o.code != code || !strings.Contains(o.stderr, says) {
		t.Errorf("%s: exit code %d, want %d and %q:\n%s", line, o.code, code, says, o.stderr)
	}
	seen.keys[seen.commands.nameOf(strings.Fields(line))+" "+strconv.Itoa(code)] = true
}

// complete holds what was seen against what is documented.
func (seen codes) complete(t *testing.T) {
	t.Helper()
	documented := map[string]bool{}
	for name, c := range seen.commands {
		for _, code := range c.exitCodes {
			key := name + " " + code
			documented[key] = true
			if !seen.keys[key] && seenElsewhere[key] == "" {
				t.Errorf("no test has the exit code %s", key)
			}
			if seen.keys[key] && seenElsewhere[key] != "" {
				t.Errorf("the exit code %s is seen here", key)
			}
		}
	}
	for key := range seen.keys {
		if !documented[key] {
			t.Errorf("the help does not tell of the exit code %s", key)
		}
	}
	for key := range seenElsewhere {
		if !documented[key] {
			t.Errorf("there is no exit code %s", key)
		}
	}
}

// interruptedWait presses Ctrl-C while a cluster is waited for.
func interruptedWait(p *place) outcome {
	p.t.Helper()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		p.t.Fatal(err)
	}
	defer silent.Close()
	b := p.start("wait", "job-000000", "--cluster", silent.Addr().String())
	conn, err := silent.Accept()
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close()
	b.send(p.t, syscall.SIGINT)
	return p.end(b)
}

// devWithoutAgents kills the agent of parley dev.
func devWithoutAgents(p *place) outcome {
	p.t.Helper()
	b := p.start("dev", "--nodes", "1", "--bind", "127.0.0.1:0")
	says(p.t, b, "Ctrl-C stops them")
	killProcess(p.t, devNode.FindStringSubmatch(b.out.String())[2])
	return p.end(b)
}
