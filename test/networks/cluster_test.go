//go:build linux

package networks

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// The names of the hosts.
const (
	head    = "head"
	server  = "server"
	trainer = "trainer"
	both    = "both"
	late    = "late" // a node that joins in the middle of the job
	user    = "user" // where the commands run
)

// patience is the limit of waits for which Parley promises none.
const patience = 90 * time.Second

const pollInterval = 200 * time.Millisecond

// roles has the roles of the nodes that a cluster starts with, by host.
type roles map[string]string

// fourNodes can do without any one node, except the coordinator.
var fourNodes = roles{head: "coordinator,ps,trainer", server: "ps", trainer: "trainer", both: "ps,trainer"}

// cluster is the state of one case: its network, agents and job.
type cluster struct {
	scenario
	*network
	user     *host
	dns      *dns
	agents   map[string]*agent // by host
	api      *http.Client      // reaches the coordinator on its host's loopback, whatever the network does
	throttle string            // while this file exists, the job takes about 0.4 s for a round
	train    *process
	began    time.Time
}

type agent struct {
	*process
	Node string // its name in the cluster
	Bind string // the address that it advertises
}

func newCluster(t *testing.T, s scenario) *cluster {
	c := &cluster{scenario: s, network: newNetwork(t), agents: map[string]*agent{}, began: time.Now()}
	for _, name := range []string{head, server, trainer, both, late} {
		if s.nodes[name] != "" || name == late {
			c.addHost(name)
		}
	}
	c.user = c.addHost(user)
	c.await("the links are up", patience, func() bool {
		return !slices.ContainsFunc(c.hosts, func(h *host) bool { return !h.hasCarrier() })
	})
	if s.naming != byAddress && s.naming != byHostsFile {
		c.dns = startDNS(c.network)
	}
	c.publishNames()
	if s.unshared {
		for _, h := range c.hosts {
			if h != c.user {
				h.hide(c.user.dir)
			}
		}
	}
	if s.secure {
		c.host(head).run("keys", "create", c.securityDir())
	}
	c.api = &http.Client{Timeout: patience, Transport: &http.Transport{
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return c.host(head).dial(address, patience)
		},
	}}
	t.Cleanup(c.api.CloseIdleConnections)
	c.throttle = filepath.Join(t.TempDir(), "throttle")
	check(t, os.WriteFile(c.throttle, nil, 0o644))
	return c
}

// host returns nil if the cluster has no such host.
func (c *cluster) host(name string) *host {
	for _, h := range c.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}

func (c *cluster) securityDir() string { return filepath.Join(c.host(head).dir, "data", "security") }

// startAgents starts the coordinator, and then the other nodes side by side.
func (c *cluster) startAgents() {
	c.startAgent(head, c.nodes[head])
	c.awaitReady(head)
	for name, roles := range c.nodes {
		if name != head {
			c.startAgent(name, roles)
		}
	}
	for name := range c.nodes {
		if !c.isCutOff(name) {
			c.awaitMember(name)
		}
	}
}

// isCutOff reports whether a node may be unable to join, because it cannot call the coordinator.
func (c *cluster) isCutOff(name string) bool {
	o, ok := c.condition.(obstacle)
	return ok && c.moment == atBoot && name != head && o.blocks(name, head)
}

func (c *cluster) startAgent(name, roles string) {
	h := c.host(name)
	args := []string{"agent", "--roles", roles, "--data-dir", filepath.Join(h.dir, "data")}
	args = append(args, "--chaos", "throttle="+c.throttle)
	args = append(args, c.addressFlags(h)...)
	if name == head {
		args = append(args, "--all-nodes", "--http", "127.0.0.1:7780")
	} else {
		args = append(args, "--join", c.address(c.host(head)))
	}
	if !c.secure {
		args = append(args, "--insecure")
	} else if name != head {
		args = append(args, "--token", "@"+filepath.Join(c.securityDir(), "join.token"))
	}
	c.agents[name] = &agent{process: h.start(args...)}
}

// isReady reports whether an agent has printed its first line, and reads its name from that.
func (a *agent) isReady() bool { return json.Unmarshal([]byte(a.stdout.String()), a) == nil }

func (c *cluster) awaitReady(name string) {
	c.t.Helper()
	c.await(name+" is ready", patience, c.agents[name].isReady)
}

func (c *cluster) awaitMember(name string) {
	c.t.Helper()
	c.await(name+" is a member", patience, func() bool {
		_, ok := c.members()[name]
		return ok
	})
}

// clientFlags returns the flags with which the user's commands reach the cluster.
func (c *cluster) clientFlags() []string {
	flags := []string{"--cluster", c.address(c.host(head))}
	if c.secure {
		flags = append(flags, "--token", "@"+filepath.Join(c.securityDir(), "admin.token"))
	}
	return flags
}

// command runs one of the user's commands, which must succeed.
func (c *cluster) command(args ...string) string {
	c.t.Helper()
	return c.user.run(append(args, c.clientFlags()...)...)
}

func (c *cluster) submit() {
	c.train = c.user.start(slices.Concat(trainArguments(c.t, c.user.dir, c.epochs), c.overrides, c.clientFlags())...)
	c.await("the job is submitted", patience, func() bool { return c.job().Job != "" })
}

// member is an element of /v1/members.
type member struct {
	Node            string
	Workers, Ranges []string
	Unreachable     []failedCall
}

type failedCall struct{ From, Address, Error string }

func (m member) hasWork() bool { return len(m.Workers)+len(m.Ranges) > 0 }

// members returns the members by host.
func (c *cluster) members() map[string]member {
	var reply struct{ Members []member }
	c.get("/v1/members", &reply)
	members := map[string]member{}
	for _, m := range reply.Members {
		members[c.hostOf(m.Node)] = m
	}
	return members
}

// hostOf returns the host of a node's name or address, or "" if there is none.
func (c *cluster) hostOf(node string) string {
	for name, a := range c.agents {
		if a.isReady() && (node == a.Node || node == a.Bind) {
			return name
		}
	}
	return ""
}

// jobStatus is an element of /v1/jobs.
type jobStatus struct {
	Job, Phase, Why         string
	Round, Rounds, Restarts int
}

// job returns the zero value until the job is submitted.
func (c *cluster) job() jobStatus {
	var reply struct{ Jobs []jobStatus }
	c.get("/v1/jobs", &reply)
	if len(reply.Jobs) == 0 {
		return jobStatus{}
	}
	return reply.Jobs[0]
}

// get asks the coordinator's HTTP API. That is unavailable until the node leads, and while it cannot call itself.
func (c *cluster) get(path string, reply any) {
	request, err := http.NewRequest(http.MethodGet, "http://127.0.0.1:7780"+path, nil)
	check(c.t, err)
	if c.secure {
		token, err := os.ReadFile(filepath.Join(c.securityDir(), "admin.token"))
		check(c.t, err)
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	deadline := time.Now().Add(patience)
	for {
		response, err := c.api.Do(request)
		check(c.t, err)
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		check(c.t, err)
		if response.StatusCode == http.StatusOK {
			check(c.t, json.Unmarshal(body, reply))
			return
		}
		c.step(fmt.Sprintf("GET %s: %s: %s", path, response.Status, bytes.TrimSpace(body)))
		if response.StatusCode != http.StatusServiceUnavailable || time.Now().After(deadline) {
			c.t.FailNow()
		}
		time.Sleep(pollInterval)
	}
}

// await polls a condition. It gives up at the limit, or as soon as an agent or the job has ended.
func (c *cluster) await(what string, limit time.Duration, holds func() bool) {
	c.t.Helper()
	deadline := time.Now().Add(limit)
	for !holds() {
		for name, a := range c.agents {
			if a.ended() {
				c.t.Fatalf("the agent on %s has ended before this: %s", name, what)
			}
		}
		if c.train != nil && c.train.ended() {
			c.t.Fatalf("parley train has ended with exit code %d before this: %s", c.train.exitCode(), what)
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("not within %v: %s\n%s", limit.Round(time.Second), what, c.describe())
		}
		time.Sleep(pollInterval)
	}
	c.step(what)
}

// step logs that something has happened, and when.
func (c *cluster) step(what string) {
	c.t.Helper()
	c.t.Logf("%5.1f s: %s", time.Since(c.began).Seconds(), what)
}

func (c *cluster) describe() string {
	text := fmt.Sprintf("job: %+v", c.job())
	for name, m := range c.members() {
		text += fmt.Sprintf("\n%s: %d workers, %d ranges, %+v", name, len(m.Workers), len(m.Ranges), m.Unreachable)
	}
	return text
}

// reportLogs must run before the processes are killed, which would add to the logs of the others.
func (c *cluster) reportLogs() {
	for name, a := range c.agents {
		c.host(name).reportLog(a.process)
	}
	if c.train != nil {
		c.user.reportLog(c.train)
	}
}
