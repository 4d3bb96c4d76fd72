package coordinator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestStories plays the transcripts of testdata/stories: each is what happened to a job, and
// what the coordinator said to it. After a change that is meant to be one,
// go test ./coordinator -run TestStories -rewrite writes them anew.
//
//	start servers=N trainers=N [key=value ...]   a job of four workers and two ranges trains
//	join NAME role=(trainer|server)              a node comes
//	die NAME                                     its lease ends
//	answer NAME [next=ROUND]                     it does the oldest thing that it was told
//	settle                                       all do what they were told, until nobody is asked
//	reach ROUND                                  all ranges are at this round
//	pass DURATION
//	stop REASON
//	restart without=NAME                         the coordinator was away, and all but one node come back
//	finish                                       all workers see the last version
func TestStories(t *testing.T) {
	datadriven.Walk(t, "testdata/stories", func(t *testing.T, path string) {
		var s story
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "start" {
				return s.start(t, d)
			}
			s.do(t, d)
			return s.told()
		})
	})
}

// story is a job whose orders and events are recorded.
type story struct {
	*fixture
	phase        Phase
	sent, events int // that were recorded
}

func (s *story) start(t *testing.T, d *datadriven.TestData) string {
	var servers, trainers int
	var overrides []string
	for _, a := range d.CmdArgs {
		switch a.Key {
		case "servers":
			a.Scan(t, 0, &servers)
		case "trainers":
			a.Scan(t, 0, &trainers)
		default:
			overrides = append(overrides, a.Key+"="+a.Vals[0])
		}
	}
	s.fixture = start(t, parse(t, overrides...), servers, trainers)
	s.run(Training)
	s.settle()
	s.phase, s.sent, s.events = s.Phase(), len(s.fixture.sent), len(s.fixture.events)
	var text strings.Builder
	for _, id := range s.names {
		h := s.Placement().Holdings()[id]
		fmt.Fprintf(&text, "%s has workers %v and ranges %v\n", id, h.Workers, h.Ranges)
	}
	return text.String()
}

func (s *story) do(t *testing.T, d *datadriven.TestData) {
	first := ""
	if len(d.CmdArgs) > 0 {
		first = d.CmdArgs[0].Key
	}
	switch d.Cmd {
	case "join":
		role := ""
		d.ScanArgs(t, "role", &role)
		s.join(first, role == "trainer", role == "server")
	case "die":
		s.leave(first)
	case "answer":
		s.answer(t, d, param.NodeID(first))
	case "settle":
		s.settle()
		s.snapped(nil)
	case "reach":
		var v uint64
		fmt.Sscan(first, &v)
		s.reach(param.Version(v))
	case "pass":
		long, err := time.ParseDuration(first)
		if err != nil {
			d.Fatalf(t, "%v", err)
		}
		s.pass(long)
	case "stop":
		s.Stop(s.now, first)
		s.route()
	case "restart":
		gone := ""
		d.ScanArgs(t, "without", &gone)
		s.restarted(func(id param.NodeID) bool { return string(id) != gone })
	case "finish":
		s.finish()
	default:
		d.Fatalf(t, "what is %s?", d.Cmd)
	}
}

// answer has a node do the oldest thing that it was told, or fail in it. A server can say
// which round of the workers it needs next.
func (s *story) answer(t *testing.T, d *datadriven.TestData, id param.NodeID) {
	n := s.rules[id]
	if n == nil || len(n.inbox) == 0 {
		d.Fatalf(t, "%s was told nothing", id)
	}
	o := n.inbox[0]
	switch {
	case d.HasArg("next"):
		var next uint64
		d.ScanArgs(t, "next", &next)
		n.inbox = n.inbox[1:]
		s.Step(s.now, id, &parleyv1.Fenced{Fences: fencedAt(o, param.Round(next))})
		s.route()
	default:
		s.one(id)
	}
}

// told returns what the coordinator said since the last call, and the phase if it is
// another one.
func (s *story) told() string {
	var text strings.Builder
	for _, e := range s.fixture.events[s.events:] {
		fmt.Fprintf(&text, "%s: %s\n", e.Kind, e.Message)
	}
	for _, o := range s.fixture.sent[s.sent:] {
		fmt.Fprintf(&text, "  %s <- %s\n", o.To, describeOrder(o))
	}
	s.sent, s.events = len(s.fixture.sent), len(s.fixture.events)
	if s.phase != s.Phase() {
		s.phase = s.Phase()
		fmt.Fprintf(&text, "the job is %s\n", s.phase)
	}
	if text.Len() == 0 {
		return "nothing"
	}
	return text.String()
}

func describeOrder(o Order) string {
	var parts []string
	for _, f := range o.Message.GetFence().GetFences() {
		parts = append(parts, fmt.Sprintf("fence worker %d: %s", f.Worker, describeTerm(f.Term)))
	}
	for _, a := range o.Message.GetAssign().GetWorkers() {
		parts = append(parts, fmt.Sprintf("host worker %d under %s from round %d", a.Worker, describeTerm(a.Term), a.Round))
	}
	for _, a := range o.Message.GetRelease().GetWorkers() {
		parts = append(parts, fmt.Sprintf("release worker %d at its round boundary", a.Worker))
	}
	if len(parts) > 0 {
		return strings.Join(parts, ", ")
	}
	switch m := o.Message.Content().(type) {
	case *parleyv1.Create:
		from := "the start"
		if m.From != nil {
			from = fmt.Sprintf("the checkpoint of round %d", m.From.Version)
		}
		ids := buffer.Map(m.Ranges, (*parleyv1.Range).GetRange)
		return fmt.Sprintf("make ranges %v at %s, era %d; refuse terms below %d", ids, from, m.Era, m.Floor)
	case *parleyv1.Route:
		return fmt.Sprintf("the ranges are at %v; drop workers of terms below %d", m.Ranges, m.Floor)
	case *parleyv1.Yield:
		return fmt.Sprintf("hand range %d over to %s", m.Range, m.To)
	case *parleyv1.Snapshot:
		return fmt.Sprintf("write your parts of the checkpoint of round %d", m.Name.Version)
	case *parleyv1.Commit:
		return fmt.Sprintf("complete the checkpoint of round %d", m.Name.Version)
	case *parleyv1.Prepare:
		return "open the data"
	case *parleyv1.Probe:
		return "look at the location of checkpoints"
	case *parleyv1.Evaluate:
		return fmt.Sprintf("evaluate %d units", len(m.Units))
	case *parleyv1.Save:
		return "write the model"
	case *parleyv1.End:
		return "the job is over: " + m.Reason
	case *parleyv1.Poll:
		return "tell how your ranges stand"
	}
	return fmt.Sprintf("%+v", o)
}

// describeTerm says a term, and how often the coordinator had been restarted when it gave
// it out.
func describeTerm(t param.Term) string {
	if restarts := t >> termBits; restarts > 0 {
		return fmt.Sprintf("term %d.%d", restarts, t&(1<<termBits-1))
	}
	return fmt.Sprintf("term %d", t)
}
