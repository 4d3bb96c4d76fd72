//go:build linux

package networks

import (
	"os"
	"slices"
	"strings"
	"time"
)

// The limits that the manual promises.
const (
	reportLimit       = 30 * time.Second // until users are told of an unreachable node
	firstNodesLimit   = 30 * time.Second // a job's wait for its first server and trainer
	replacementsLimit = 5 * time.Minute  // its wait after losing the last
)

// exitTime is allowed for parley train to learn of its job's end, and to exit.
const exitTime = 5 * time.Second

// finishLimit is long, because each connection that a NAT has forgotten can cost 30 s when the model is read.
const finishLimit = 4 * time.Minute

// An outcome follows a case from the moment at which the job is submitted and the condition has begun, to its end.
type outcome func(c *cluster)

// unharmed: every node works, none is lost, and the job finishes. In the middle of the job another node joins, so
// that new connections meet the condition too.
func unharmed(c *cluster) {
	if c.moment == midJob {
		c.startAgent(late, "ps,trainer")
	}
	c.command("status")
	c.awaitWork()
	c.awaitRounds()
	c.prove()
	c.requireUnharmed(nil)
	c.finish()
	c.requireUnharmed(nil)
	if restarts := c.job().Restarts; restarts != 0 {
		c.t.Errorf("the job has had %d restarts", restarts)
	}
}

// reconnects: all connections break at once, which no lease outlasts. Every node returns, and the job finishes.
func reconnects(c *cluster) {
	c.prove() // this takes longer than a trainer's lease
	c.awaitRounds()
	c.awaitWork()
	c.awaitRounds()
	c.finish()
}

// finishes: the job finishes behind an obstacle that Parley need not report, because the node cannot register, or
// because the job needs no connection that is blocked.
func finishes(c *cluster) {
	c.prove()
	c.awaitRounds()
	c.finish()
	c.requireUnharmed(c.obstacle().suspects())
}

// leftOut: one node is reported and gets no work, and the job finishes on the others.
func leftOut(c *cluster) {
	c.awaitLeftOut()
	c.finish()
	c.requireUnharmed(c.obstacle().suspects())
}

// returns: as leftOut, but the obstacle is removed, and the node works for the same job again.
func returns(c *cluster) {
	name := c.awaitLeftOut()
	c.removeFilters()
	c.awaitReturn(name)
	c.finish()
	c.requireUnharmed(c.obstacle().suspects())
}

// waits: too few nodes are left, and the job says why. It continues when the obstacle is removed.
func waits(c *cluster) {
	name := c.awaitExplanation()
	c.removeFilters()
	c.awaitReturn(name)
	c.finish()
}

// fails: too few nodes are left, and the job says why. It ends as a job without nodes does, with the cause.
func fails(c *cluster) {
	c.awaitExplanation()
	limit := firstNodesLimit
	if c.moment == midJob {
		limit = replacementsLimit
	}
	if !c.train.endsWithin(limit + exitTime) {
		c.t.Fatalf("the job has not ended within %v\n%s", limit, c.describe())
	}
	c.step("the job has ended")
	if code := c.train.exitCode(); code != 1 {
		c.t.Errorf("exit code %d, want 1", code)
	}
	output := c.train.stderr.String()
	if message := output[max(0, strings.LastIndex(output, "parley: ")):]; !c.explains(message) {
		c.t.Errorf("the error lacks the addresses or the cause: %s", message)
	}
}

func (c *cluster) obstacle() obstacle { return c.condition.(obstacle) }

// prove checks that the condition is in force, and that the job has not got ahead of it.
func (c *cluster) prove() {
	c.condition.prove(c)
	if job := c.job(); job.Phase == "done" || job.Rounds > 0 && job.Round >= job.Rounds {
		c.t.Fatalf("training has ended too early to meet the condition: %+v", job)
	}
	c.step("the condition is in force")
}

func (c *cluster) awaitWork() {
	c.t.Helper()
	c.await("every node has work", patience, func() bool {
		members := c.members()
		for name := range c.agents {
			if c.nodes[name] != "coordinator" && !members[name].hasWork() {
				return false
			}
		}
		return true
	})
}

// awaitRounds waits until training advances. A rollback does not count as progress.
func (c *cluster) awaitRounds() {
	c.t.Helper()
	const rounds = 5
	lowest := c.job().Round
	c.await("training advances", patience, func() bool {
		job := c.job()
		lowest = min(lowest, job.Round)
		return job.Phase == "training" && job.Round >= lowest+rounds
	})
}

// finish lets the job run at full speed, and compares its model with that of a local run.
func (c *cluster) finish() {
	check(c.t, os.Remove(c.throttle))
	if !c.train.endsWithin(finishLimit) {
		c.t.Fatalf("the job does not finish\n%s", c.describe())
	}
	if code := c.train.exitCode(); code != 0 {
		c.t.Fatalf("parley train has ended with exit code %d", code)
	}
	c.step("the job has finished")
	got := hashOf(c.t, c.train.stdout.String())
	if want := localHash(c.t, c.epochs); got != want {
		c.t.Errorf("the model is %s, and that of a local run %s", got, want)
	}
}

// requireUnharmed checks that no node was ever lost or is unreachable now, apart from the exceptions.
func (c *cluster) requireUnharmed(exceptions []string) {
	c.t.Helper()
	members := c.members()
	for name, a := range c.agents {
		if slices.Contains(exceptions, name) {
			continue
		}
		if m, ok := members[name]; !ok || len(m.Unreachable) > 0 {
			c.t.Fatalf("%s is not a usable member\n%s", name, c.describe())
		}
		for line := range strings.Lines(c.agents[head].stderr.String()) {
			if strings.Contains(line, `msg="node left"`) && strings.Contains(line, "member="+a.Node) {
				c.t.Fatalf("%s was lost: %s", name, line)
			}
		}
	}
}

// awaitReport waits until /v1/members blames one suspect for a call that the obstacle blocks, with the right cause.
func (c *cluster) awaitReport() (name string) {
	c.t.Helper()
	o := c.obstacle()
	var call failedCall
	c.await("a node is reported as unreachable", reportLimit, func() bool {
		members := c.members()
		for _, name = range o.suspects() {
			for _, call = range members[name].Unreachable {
				if o.blocks(c.hostOf(call.From), c.hostOf(call.Address)) && o.isCause(call.Error) {
					return true
				}
			}
		}
		return false
	})
	c.t.Logf("%s: %+v", name, call)
	return name
}

// explains reports whether a line of a text has both ends of a call that the obstacle blocks, and the right cause.
func (c *cluster) explains(text string) bool {
	o := c.obstacle()
	for line := range strings.Lines(text) {
		for from, caller := range c.agents {
			for to, callee := range c.agents {
				hasEnds := strings.Contains(line, caller.Bind) && strings.Contains(line, callee.Bind)
				if from != to && o.blocks(from, to) && hasEnds && o.isCause(line) {
					return true
				}
			}
		}
	}
	return false
}

// awaitLeftOut waits until the job trains on all nodes but a reported one, and returns that.
func (c *cluster) awaitLeftOut() (name string) {
	c.awaitReport()
	c.await("all nodes but one have work", patience, func() bool {
		members := c.members()
		var idle []string
		for node := range c.agents {
			if !members[node].hasWork() {
				idle = append(idle, node)
			}
		}
		if len(idle) != 1 {
			return false
		}
		name = idle[0]
		return slices.Contains(c.obstacle().suspects(), name) && len(members[name].Unreachable) > 0
	})
	c.awaitRounds()
	c.prove()
	if status := c.command("status"); !c.explains(status) {
		c.t.Errorf("parley status lacks the addresses or the cause:\n%s", status)
	}
	if why := c.command("job", "why", c.job().Job); !c.explains(why) {
		c.t.Errorf("parley job why lacks the addresses or the cause:\n%s", why)
	}
	if c.members()[name].hasWork() {
		c.t.Errorf("%s has work again, although the obstacle remains\n%s", name, c.describe())
	}
	return name
}

// awaitExplanation waits until a job without enough nodes says why, and returns the node that it cannot use.
func (c *cluster) awaitExplanation() string {
	deadline := time.Now().Add(reportLimit)
	name := c.awaitReport()
	c.await("parley train says why it waits", time.Until(deadline), func() bool {
		return c.explains(c.train.stderr.String())
	})
	if why := c.command("job", "why", c.job().Job); !c.explains(why) {
		c.t.Errorf("parley job why lacks the addresses or the cause:\n%s", why)
	}
	c.prove()
	return name
}

func (c *cluster) awaitReturn(name string) {
	c.await(name+" has returned, and has work", patience, func() bool {
		m := c.members()[name]
		return len(m.Unreachable) == 0 && m.hasWork()
	})
	c.awaitRounds()
}
