package process

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

// planted begins every secret of these tests, so that one search finds any of them.
const planted = "pLanted"

// plantedEnv are the variables with secrets that the agents have.
func plantedEnv(p *place, server string) []string {
	p.write("given/google.json", `{"type": "authorized_user", "client_id": "me", "client_secret": "`+planted+`-google", "refresh_token": "`+planted+`-refresh"}`)
	p.write("given/credentials", "[default]\naws_access_key_id = me\naws_secret_access_key = "+planted+"-profile\n")
	return []string{
		"AWS_ACCESS_KEY_ID=" + planted + "id", "AWS_SECRET_ACCESS_KEY=" + planted + "-aws", "AWS_SESSION_TOKEN=" + planted + "-session", "AWS_REGION=here", "AWS_ENDPOINT_URL=" + server, "AWS_SHARED_CREDENTIALS_FILE=" + p.path("given/credentials"),
		"AZURE_STORAGE_CONNECTION_STRING=BlobEndpoint=" + server + "/me;AccountName=me;AccountKey=cExhbnRlZA==" + ";SharedAccessSignature=sig=" + planted + "-azure",
		"GOOGLE_APPLICATION_CREDENTIALS=" + p.path("given/google.json"), "STORAGE_EMULATOR_HOST=" + strings.TrimPrefix(server, "http://"),
		"PGPASSWORD=" + planted + "-pg", "PYICEBERG_CATALOG__DEFAULT__TOKEN=" + planted + "-catalog", "PYICEBERG_CATALOG__DEFAULT__CREDENTIAL=me:" + planted + "-credential",
		"HTTPS_PROXY=http://me:" + planted + "-proxy@127.0.0.1:1",
	}
}

// plantedServer has rows for who knows the password or the signature, and repeats what others say.
func plantedServer(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		if r.URL.Path != "/rows.svm" || password != planted+"-web" && r.FormValue("sig") != planted+"-signature" {
			http.Error(w, "no", http.StatusForbidden)
			return
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(smallData()))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// closingServer returns the address of a server that ends each connection at once.
func closingServer(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Close()
		}
	}()
	return l.Addr().String()
}

// secretsTest is a cluster whose nodes and jobs have planted secrets.
type secretsTest struct {
	*place
	secure bool
	nodes  []*agentProcess
	said   strings.Builder // by all commands and nodes, and all pages
}

func startSecretsTest(t *testing.T, server string, secure bool) *secretsTest {
	s := &secretsTest{place: newPlace(t), secure: secure}
	for _, name := range []string{"nodes/1", "nodes/2"} {
		args := []string{"agent", "--allow-exec", "--log", "debug", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data-dir", s.path(name)}
		if secure {
			args = append(args, "--secure")
		}
		if len(s.nodes) > 0 {
			args = append(args, "--join", s.nodes[0].Bind)
		}
		if len(s.nodes) > 0 && secure {
			args = append(args, "--token", "@"+s.path("nodes/1/security/join.token"))
		}
		c := parley(t, args...)
		c.Env = append(c.Env, plantedEnv(s.place, server)...)
		s.nodes = append(s.nodes, startAgentCommand(t, c))
	}
	return s
}

// command runs a command on the cluster, and returns its standard output.
func (s *secretsTest) command(code int, args ...string) string {
	s.t.Helper()
	args = append(args, "--cluster", s.nodes[0].Bind)
	if s.secure {
		args = append(args, "--token", "@"+s.path("nodes/1/security/admin.token"))
	}
	o := s.run(args...)
	if o.code != code {
		s.t.Errorf("%v: exit code %d, not %d: %s", args, o.code, code, o.stderr)
	}
	s.said.WriteString(o.stdout + o.stderr)
	return strings.TrimSpace(o.stdout)
}

// look reads all pages about a job.
func (s *secretsTest) look(id string) {
	s.t.Helper()
	for _, node := range s.nodes {
		for _, page := range []string{"/v1/jobs/" + id, "/v1/jobs/" + id + "/events", "/jobs/" + id, "/v1/jobs", "/", "/runs", "/metrics", "/v1/members"} {
			q, err := http.NewRequest(http.MethodGet, "http://"+node.HTTP+page, nil)
			if err != nil {
				s.t.Fatal(err)
			}
			if s.secure {
				q.Header.Set("Authorization", "Bearer "+strings.TrimSpace(s.read("nodes/1/security/admin.token")))
			}
			reply, err := http.DefaultClient.Do(q)
			if err != nil {
				s.t.Fatal(err)
			}
			text, err := io.ReadAll(reply.Body)
			if reply.Body.Close(); err != nil || reply.StatusCode != http.StatusOK {
				s.t.Errorf("%s: %s, %v: %s", page, reply.Status, err, text)
			}
			s.said.WriteString(page + ": " + string(text) + "\n")
		}
	}
}

// check looks for secrets in all that was said, and in all files that others than the user of the
// nodes can read.
func (s *secretsTest) check() {
	s.t.Helper()
	secrets := []string{planted}
	if s.secure {
		secrets = append(secrets, strings.TrimSpace(s.read("nodes/1/security/join.token")), strings.TrimSpace(s.read("nodes/1/security/admin.token")))
	}
	for _, n := range s.nodes {
		s.said.WriteString(n.errOut.String())
	}
	has := func(text string) bool {
		return slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(text, secret) })
	}
	for line := range strings.Lines(s.said.String()) {
		if has(line) {
			s.t.Errorf("it was said: %s", line)
		}
	}
	for name := range strings.FieldsSeq(s.list(s.dir)) {
		info, err := os.Stat(name)
		if err != nil || info.IsDir() || strings.HasPrefix(name, s.path("given")) || strings.HasPrefix(name, s.path("nodes")) && info.Mode().Perm()&0o077 == 0 {
			continue
		}
		if text, err := os.ReadFile(name); err != nil || has(string(text)) {
			s.t.Errorf("%s (%v) has a secret (%v)", strings.TrimPrefix(name, s.dir), info.Mode(), err)
		}
	}
}

// succeed runs jobs that need a secret for their data.
func (s *secretsTest) succeed(server string) {
	for name, path := range map[string]string{
		"password":  strings.Replace(server, "//", "//me:"+planted+"-web@", 1) + "/rows.svm",
		"signature": server + "/rows.svm?sig=" + planted + "-signature",
		"command":   "exec:SECRET=" + planted + " cat " + s.path("train.svm"),
	} {
		job := []string{"train", "job.yaml", "data.train.format=libsvm", "data.train.path=" + path}
		s.command(exitDone, append(job, "output=out/"+name)...)
		id := s.command(exitDone, append(job, "output=out/later-"+name, "--detach")...)
		s.command(exitDone, "wait", id)
		s.command(exitDone, "job", "fetch", id, s.path("out/fetched-"+name))
		s.look(id)
	}
}

// fail runs jobs whose data cannot be read, with secrets in all places that an address has.
func (s *secretsTest) fail(server string) {
	host, closing := strings.TrimPrefix(server, "http://"), closingServer(s.t)
	var jobs []string
	for name, path := range map[string]string{
		"password":  "http://me:" + planted + "@" + host + "/rows.svm",
		"slash":     "http://me:" + planted + "/" + planted + "@" + host + "/rows.svm",
		"tls":       "https://me:" + planted + "@" + host + "/rows.svm",
		"signature": server + "/none.svm?sig=" + planted,
		"s3":        "s3://bucket/rows.svm",
		"az":        "az://bucket/rows.svm",
		"gs":        "gs://bucket/rows.svm",
		"variable":  "exec:SECRET=" + planted + " false",
		"argument":  "exec:false " + planted,
		"postgres":  "postgres://me:" + planted + "@" + closing + "/db",
		"query":     "postgres://" + closing + "/db?password=" + planted,
		"kudu":      "kudu://me:" + planted + "@" + closing,
		"mongodb":   "mongodb://me:" + planted + "/" + planted + "@" + closing + "/db",
		"neo4j":     "neo4j://me:" + planted + "@" + host + "/db",
		"hbase":     "hbase://me:" + planted + "@" + host,
	} {
		job := []string{"train", "job.yaml", "data.train.path=" + path, "output=out/no-" + name, "--detach", "data.train.format=libsvm"}
		if strings.Contains("postgres query kudu mongodb neo4j hbase", name) {
			job = append(job[:len(job)-1], "data.train.table=rows", "data.label=y")
		}
		jobs = append(jobs, s.command(exitDone, job...))
	}
	s.command(exitFailed, append([]string{"wait"}, jobs...)...)
	for _, id := range jobs {
		s.command(exitDone, "job", "show", id)
		s.look(id)
	}
}

// TestSecretsStay: passwords, keys and tokens of the nodes' environment, of addresses in jobs and of
// files are in nothing that comes out of a cluster, whether jobs succeed or fail.
func TestSecretsStay(t *testing.T) {
	longTest(t)
	for name, secure := range map[string]bool{"keys": true, "no keys": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := plantedServer(t)
			s := startSecretsTest(t, server, secure)
			s.succeed(server)
			s.fail(server)
			s.command(exitDone, "status")
			s.command(exitDone, "jobs", "--json")
			s.check()
			for _, output := range []string{"out/password", "out/fetched-password"} {
				if !s.exists(output + "/report.json") {
					t.Errorf("%s has no results", output)
				}
			}
		})
	}
}

// TestResumeWithSecrets: a cluster goes on with a job whose data needs a password, since it knows it.
// Others are told to give it again.
func TestResumeWithSecrets(t *testing.T) {
	longTest(t)
	p := newPlace(t)
	address := "data.train.path=" + plantedServer(t) + "/rows.svm?sig=" + planted + "-signature"
	node, other := startNode(t), startNode(t)
	trains := func(at *agentProcess, id string) string { // and is stopped
		t.Helper()
		id = strings.TrimSpace(id)
		(&testCluster{nodes: []*agentProcess{at}}).poll(t, "a round of "+id, func(s *parleyv1.JobStatus) bool { return s.GetJob() == id && reached(1)(s) })
		p.ok("job", "stop", id, "--cluster", at.Bind)
		p.run("wait", id, "--cluster", at.Bind)
		return id
	}
	id := trains(node, p.ok("train", "job.yaml", address, "data.train.format=libsvm", "run.epochs=1000000", "--detach", "--cluster", node.Bind))
	unknown := p.run("job", "resume", id, "data.train.encoding=klingon", "--detach", "--cluster", node.Bind)
	if unknown.code != exitUsage || !strings.Contains(unknown.stderr, "is not a supported encoding") {
		t.Errorf("an unknown encoding: exit code %d, %s", unknown.code, unknown.stderr)
	}
	trains(node, p.ok("job", "resume", id, "--detach", "--cluster", node.Bind))
	trains(node, p.ok("resume", "out", "--detach", "--cluster", node.Bind))
	o := p.run("resume", "out", "--detach", "--cluster", other.Bind)
	if o.code != exitUsage || !strings.Contains(o.stderr, "/rows.svm?*** is redacted") {
		t.Errorf("without the password: exit code %d: %s", o.code, o.stderr)
	}
	trains(other, p.ok("resume", "out", address, "--detach", "--cluster", other.Bind))
}
