package process

// These tests put nginx's grpc_pass in front of every node, as docs/operations/networks.md describes.

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/process/panics"
)

const (
	// proxySettings are the settings of the manual.
	proxySettings = "client_max_body_size 0; client_body_timeout 1d; grpc_read_timeout 1d; grpc_send_timeout 1d;"
	// hiddenHost is where the nodes listen. Only the proxy knows it.
	hiddenHost = "127.0.0.2"
)

// proxiedCluster is a cluster whose nodes advertise the addresses of one nginx. Gossip does not pass through that.
type proxiedCluster struct {
	*testCluster
	accessLog string
}

// startProxiedCluster starts nginx with some settings of its http block, and a node for each of the roles.
func startProxiedCluster(t *testing.T, settings string, th throttle, roles ...string) *proxiedCluster {
	t.Helper()
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("needs nginx, as in Debian's package nginx-light")
	}
	listener, err := net.Listen("tcp", hiddenHost+":0")
	if err != nil {
		t.Skip("needs a second loopback address: ", err)
	}
	listener.Close()

	dir := t.TempDir()
	c := &proxiedCluster{&testCluster{throttle: th}, filepath.Join(dir, "access.log")}
	config := "daemon off; master_process off; pid nginx.pid; events {}\nhttp {\naccess_log access.log;\n" + settings
	for _, module := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += fmt.Sprintf("\n%s_temp_path temporary;", module) // the defaults need root
	}
	var ports []int
	for range roles {
		port := panics.Must(net.ResolveTCPAddr("tcp", freeAddress(t))).Port
		ports = append(ports, port)
		config += fmt.Sprintf("\nserver { listen %s http2; location / { grpc_pass grpc://%s:%d; } }",
			onLoopback(port), hiddenHost, port)
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config+"\n}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	command := exec.Command(nginx, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	command.SysProcAttr = diesWithTests()
	proxy := startCommand(t, command)
	eventually(t, "nginx has started", func() bool {
		_, err := os.Stat(filepath.Join(dir, "nginx.pid")) // which it writes once it listens
		return err == nil || proxy.hasEnded()
	})
	if proxy.hasEnded() {
		t.Fatal(proxy.errOut.String())
	}

	for i, port := range ports {
		args := th.flags("--roles", roles[i], "--bind", fmt.Sprintf("%s:%d", hiddenHost, port),
			"--advertise", "127.0.0.1", "--gossip", onLoopback(port+1))
		if i > 0 {
			args = append(args, "--join", onLoopback(ports[0]))
		}
		c.nodes = append(c.nodes, startNode(t, args...))
	}
	return c
}

// startJob starts the job of the fault tests, and waits until it trains.
func (c *proxiedCluster) startJob(t *testing.T, args ...string) *faultTest {
	t.Helper()
	args = append(args, "--cluster", c.address(), faultEpochs(), faultBatch())
	f := &faultTest{c.testCluster, startTraining(t, args...)}
	c.poll(t, "round 2", reached(2))
	return f
}

// Each family of models has the local hash. The network's pushes are larger than all buffers and windows of nginx.
func TestProxySameHash(t *testing.T) {
	longTest(t)
	c := startProxiedCluster(t, proxySettings, throttle{}, "coordinator", "ps,trainer", "ps,trainer")
	path := panics.Must(filepath.Abs("testdata/conformance/documents.csv"))
	documents := "data={train: " + path + ", text: {field: text}}"
	for _, job := range [][]string{
		{"run.epochs=2"},
		{"model={kind: gbdt, trees: 3}", "optimizer={}", "run={workers: 4}"},
		{"model={kind: mlp, hidden: [4096]}", "run={epochs: 1, workers: 2, ranges: 1, batch: 4096}"},
		{documents, "model={kind: lsi, topics: 3}", "optimizer={}", "run={}"},
	} {
		want := trainReport(t, job...).ModelSHA256
		if got := trainReport(t, append(job, "--cluster", c.address())...).ModelSHA256; got != want {
			t.Errorf("%v: hash %s, want %s", job, got, want)
		}
	}
	if log := panics.Must(os.ReadFile(c.accessLog)); !strings.Contains(string(log), rpc.ExchangeMethod) {
		t.Errorf("no pull or push has passed the proxy:\n%s", log)
	}
}

// The proxy of a dead node still accepts connections, answers pings, and sends error pages. None of that keeps the node
// in the job.
func TestProxyOutlivesNodes(t *testing.T) {
	longTest(t)
	roles := []string{"coordinator", "ps", "ps", "trainer", "trainer", "trainer"}
	c := startProxiedCluster(t, proxySettings, newThrottle(t), roles...)
	f := c.startJob(t, "run.checkpoint.every=1s")
	f.job.awaitEvent(t, "a checkpoint", func(e artifact.Event) bool { return e.Kind == artifact.EventCheckpoint })
	for _, fault := range []struct {
		node   *agentProcess
		signal syscall.Signal
	}{{c.nodes[3], syscall.SIGKILL}, {c.nodes[4], syscall.SIGSTOP}, {c.nodes[1], syscall.SIGKILL}} {
		began := time.Now()
		fault.node.signal(t, fault.signal)
		f.job.awaitMessage(t, fault.node.Node, "was lost")
		took := time.Since(began)
		t.Logf("%v: lost after %v", fault.signal, took)
		if took > protocol.MaxSilence/2 { // false signs of life would keep it for MaxSilence
			t.Errorf("%v: the node is lost only after %v", fault.signal, took)
		}
		c.awaitRounds(t, 1)
	}
	f.check(t, 3, 0)
}

// A proxy that ends idle calls and much-used connections, as nginx does by default, only causes retries.
func TestProxyEndsCalls(t *testing.T) {
	longTest(t)
	const impatient = "client_max_body_size 0; client_body_timeout 2s; grpc_read_timeout 2s; keepalive_requests 5;"
	c := startProxiedCluster(t, impatient, newThrottle(t), "coordinator", "ps", "trainer", "trainer")
	f := c.startJob(t)
	c.nodes[1].signal(t, syscall.SIGSTOP) // so that the streams to the server are idle
	says(t, c.nodes[2].background, "broke off the call")
	c.nodes[1].signal(t, syscall.SIGCONT)
	f.check(t, 0, 0)
}

// By default nginx accepts a megabyte for each call. A larger push can never pass. The batch is large, since the
// gradient of a small one is mostly zeros, which are not sent.
func TestProxyLimitsSize(t *testing.T) {
	longTest(t)
	c := startProxiedCluster(t, "", throttle{}, "coordinator,ps", "trainer")
	job := startTraining(t, "model={kind: mlp, hidden: [4096]}", "run={epochs: 1, workers: 1, ranges: 1, batch: 4096}",
		"--cluster", c.address())
	o := waitFor(t, job.background, patience)
	if o.code == exitDone || !strings.Contains(o.stderr, "client_max_body_size 0") {
		t.Errorf("exit code %d:\n%s", o.code, o.stderr)
	}
}
