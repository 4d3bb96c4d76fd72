package process

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"parley/internal/job"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/storage/checkpoint"
	parleyv1 "parley/proto/parley/v1"
)

// The jobs of a fleet. Their rounds follow from the time alone, and they do not end.
const (
	fleetRate  = 20          // rounds a second
	fleetEpoch = 10          // seconds
	fleetBatch = 64          // rows
	fleetStep  = time.Second // from an order to write a checkpoint to its answer
)

// share is what a job of a fleet has of the nodes.
type share struct {
	workers, ranges   int
	servers, trainers int // 0: all
}

// rows returns how many rows a job learns from in so many rounds.
func (s share) rows(rounds uint64) int64 { return int64(rounds) * int64(s.workers) * fleetBatch }

// epoch returns the rows of the data.
func (s share) epoch() int64 { return s.rows(fleetRate * fleetEpoch) }

// fleet is many simulated nodes. They speak with the coordinator as agents do, each over a connection of its own, and
// obey it at once. One in five is a parameter server, and the others are trainers.
type fleet struct {
	share        share
	coordinators []string // addresses
	group        sync.WaitGroup

	sent, received, sessions atomic.Int64 // messages, and how often nodes have registered
	slowest                  atomic.Int64 // longest time from a heartbeat to its acknowledgement, in nanoseconds
	cut                      atomic.Bool  // the nodes of one rack say nothing

	mu     sync.Mutex
	jobs   map[string]*fleetJob
	leader string    // address of the coordinator that leads, as it was known
	asked  time.Time // then
}

// inRack reports whether a node is one of those that can be cut off together. They are a tenth of all, and trainers.
func inRack(number int) bool { return number%10 == 1 }

// fleetJob is what all nodes know of a job.
type fleetJob struct {
	began       time.Time // the first round
	checkpoints []string  // that are kept
}

// fleetEcho answers the dial-backs for all nodes of a fleet.
type fleetEcho struct {
	parleyv1.UnimplementedClusterServer
}

func (fleetEcho) Echo(_ context.Context, r *parleyv1.EchoRequest) (*parleyv1.EchoReply, error) {
	return &parleyv1.EchoReply{Padding: r.GetPadding()}, nil
}

// startFleet has so many nodes register with one of several coordinators, until ctx ends. All of them say that they are at
// one address of this process: a coordinator dials them back, and looks whether somebody is there when it misses one.
func startFleet(ctx context.Context, nodes int, share share, coordinators ...string) (*fleet, error) {
	door, err := rpc.TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	f := &fleet{share: share, coordinators: coordinators, jobs: map[string]*fleetJob{}}
	register := func(r grpc.ServiceRegistrar) { parleyv1.RegisterClusterServer(r, fleetEcho{}) }
	server := rpc.NewServer(rpc.ServerConfig{Listener: door, Services: []func(grpc.ServiceRegistrar){register}})
	f.group.Go(func() { _ = server.Run(ctx) })
	for i := range nodes {
		n := &fleetNode{fleet: f, name: fmt.Sprintf("%s-%04x", door.Addr(), i), bind: door.Addr(), role: "trainer", inRack: inRack(i), beats: map[uint64]time.Time{}, works: map[string]*fleetWork{}}
		if i%5 == 0 {
			n.role = "ps"
		}
		f.group.Go(func() { f.follow(ctx, n.session) })
	}
	return f, nil
}

// follow has something done with the coordinator that leads, again and again.
func (f *fleet) follow(ctx context.Context, do func(context.Context, rpc.Conn) error) {
	for ctx.Err() == nil {
		if address := f.coordinator(ctx); address != "" {
			if conn, err := (rpc.TCP{}).Dial(address, rpc.Control); err == nil {
				_ = do(ctx, conn) // it says why it could not, and tries again
				_ = conn.Close()
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// coordinator returns the address of the one that leads. Agents know it from gossip.
func (f *fleet) coordinator(ctx context.Context) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.asked) < 100*time.Millisecond {
		return f.leader
	}
	f.leader = ""
	for _, address := range f.coordinators {
		conn, err := rpc.TCP{}.Dial(address, rpc.Control)
		if err != nil {
			continue
		}
		within, cancel := context.WithTimeout(ctx, time.Second)
		d, err := parleyv1.NewClusterClient(conn).Describe(within, &parleyv1.DescribeRequest{})
		cancel()
		_ = conn.Close()
		if err == nil && d.GetCoordinator() != "" {
			f.leader = d.GetCoordinator()
			break
		}
	}
	f.asked = time.Now()
	return f.leader
}

// submit starts a job on a few of the nodes, with somebody who follows it.
func (f *fleet) submit(ctx context.Context, number int) error {
	j, err := job.Parse("job.yaml", fmt.Appendf(nil, `
name: fleet
data: {train: {path: /none}}
model: {kind: logistic}
run: {epochs: 100000, batch: %d, workers: %d, ranges: %d, max_servers: %d, max_trainers: %d}
output: /none/%d
`, fleetBatch, f.share.workers, f.share.ranges, f.share.servers, f.share.trainers, number), nil)
	if err != nil {
		return err
	}
	f.group.Go(func() {
		f.follow(ctx, func(ctx context.Context, conn rpc.Conn) error {
			jobs := parleyv1.NewJobsClient(conn)
			reply, err := jobs.Submit(ctx, &parleyv1.SubmitRequest{Spec: j.Canonical(), Run: fmt.Sprint(number)})
			if err != nil {
				return err
			}
			watch, err := jobs.Watch(ctx, &parleyv1.WatchRequest{Job: reply.GetJob()})
			for err == nil {
				_, err = watch.Recv()
			}
			return err
		})
	})
	return nil
}

// job returns what is known of a job.
func (f *fleet) job(id string) *fleetJob {
	if f.jobs[id] == nil {
		f.jobs[id] = &fleetJob{}
	}
	return f.jobs[id]
}

// round returns how far a job is.
func (f *fleet) round(id string) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if began := f.job(id).began; !began.IsZero() {
		return uint64(time.Since(began).Seconds() * fleetRate)
	}
	return 0
}

// begin notes that the rounds of a job begin.
func (f *fleet) begin(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if j := f.job(id); j.began.IsZero() {
		j.began = time.Now()
	}
}

// training returns how many jobs have rounds.
func (f *fleet) training() (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, j := range f.jobs {
		if !j.began.IsZero() {
			n++
		}
	}
	return n
}

// keep notes a checkpoint, and returns those that are kept.
func (f *fleet) keep(id, dir string, most int) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	j := f.job(id)
	j.checkpoints = append(j.checkpoints, dir)
	j.checkpoints = j.checkpoints[max(0, len(j.checkpoints)-most):]
	return slices.Clone(j.checkpoints)
}

// manifest is what a scan finds.
func (s share) manifest() []byte {
	all := s.epoch()
	m := &plan.Manifest{Rows: all, Columns: 100_000, Nonzeros: all * 40, SHA256: fmt.Sprintf("%064x", 1), Files: []plan.File{{Path: "/none", Bytes: all * 300, Rows: all}},
		Labels: []plan.Label{{Value: -1, Rows: all / 2}, {Value: 1, Rows: all / 2}}}
	for row := int64(0); row < all; row += plan.ShardRows(all) {
		rows := min(plan.ShardRows(all), all-row)
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: row, Rows: rows})
	}
	return rpc.Pack(m)
}

// fleetNode is a simulated node.
type fleetNode struct {
	*fleet
	name, bind, role string
	inRack           bool

	mu    sync.Mutex
	out   *rpc.Queue[*parleyv1.AgentMessage] // of the session
	beats map[uint64]time.Time               // heartbeats that were not acknowledged
	works map[string]*fleetWork              // by job
}

// fleetWork is what a node does for a job.
type fleetWork struct {
	era      int64
	perTally uint64
	ranges   map[param.RangeID]bool
	workers  map[param.Worker]param.Term // terms
	prepared bool
	told     uint64 // epochs of range 0 that were told in the session
}

// session registers, and does what the coordinator says until the session ends.
func (n *fleetNode) session(ctx context.Context, conn rpc.Conn) error {
	for n.silent() && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := parleyv1.NewControlClient(conn).Session(ctx)
	if err != nil {
		return err
	}
	out := rpc.NewQueue[*parleyv1.AgentMessage]()
	defer out.Close()
	out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Hello{Hello: n.begins(out)}})
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	group.Go(func() {
		_ = out.Drain(ctx, func(items []*parleyv1.AgentMessage) error {
			n.sent.Add(int64(len(items)))
			for _, m := range items {
				if err := stream.Send(m); err != nil {
					return err
				}
			}
			return nil
		})
	})
	group.Go(func() { n.beat(ctx) })
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if n.received.Add(1); m.GetWelcome() != nil {
			n.sessions.Add(1)
		}
		n.obey(m)
	}
}

func (n *fleetNode) silent() bool { return n.inRack && n.cut.Load() }

// begins notes that a session begins, and returns what the node says first.
func (n *fleetNode) begins(out *rpc.Queue[*parleyv1.AgentMessage]) *parleyv1.Hello {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.out = out
	clear(n.beats)
	h := &parleyv1.Hello{Node: n.name, Label: "parley", Roles: []string{n.role}, Bind: n.bind, Version: parleyVersion()}
	for id, w := range n.works {
		w.told = 0
		x := &parleyv1.Holding{Job: id, Era: w.era, Prepared: w.prepared, Ranges: slices.Sorted(maps.Keys(w.ranges))}
		for worker, term := range w.workers {
			x.Workers = append(x.Workers, &parleyv1.WorkerStatus{Worker: worker, Term: term, Round: param.Round(n.round(id))})
		}
		h.Holds = append(h.Holds, x)
	}
	return h
}

// beat sends heartbeats, as often as an agent does.
func (n *fleetNode) beat(ctx context.Context) {
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for sequence := uint64(1); ; sequence++ {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		n.mu.Lock()
		if h := n.heartbeat(sequence); !n.silent() && (!h.GetIdle() || sequence%4 == 0) {
			n.beats[sequence] = time.Now()
			n.out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: h}})
		}
		n.mu.Unlock()
	}
}

func (n *fleetNode) heartbeat(sequence uint64) *parleyv1.Heartbeat {
	h := &parleyv1.Heartbeat{Sequence: sequence, Idle: len(n.works) == 0, Memory: 1 << 30, MemoryLimit: 1 << 34}
	h.Jobs = map[string]*parleyv1.JobProgress{}
	for id, w := range n.works {
		progress := new(parleyv1.JobProgress)
		round := n.round(id)
		for r := range w.ranges {
			s := &parleyv1.RangeStatus{Range: r, Era: w.era, Version: param.Version(round),
				Missing: []param.Worker{param.Worker(round) % param.Worker(n.share.workers)},
				Rows:    n.share.rows(round), Loss: float64(round), Pushed: int64(round) << 20, Pulled: int64(round) << 20}
			if r == 0 {
				s.FirstTally = uint32(w.told)
				for ; w.told < round/w.perTally; w.told++ {
					s.Tallies = append(s.Tallies, &parleyv1.Tally{Rows: int64(w.told+1) * n.share.epoch(), Loss: float64(w.told+1) * float64(n.share.epoch()) / 2})
				}
			}
			progress.Ranges = append(progress.Ranges, s)
		}
		for worker, term := range w.workers {
			progress.Workers = append(progress.Workers, &parleyv1.WorkerStatus{Worker: worker, Term: term, Round: param.Round(round), Ticks: round,
				Spent: &parleyv1.Spent{Rounds: round, Compute: int64(round) * 1e6, Pull: int64(round) * 1e6, Push: int64(round) * 1e6}})
		}
		if len(w.ranges)+len(w.workers) > 0 {
			h.Jobs[id] = progress
		}
	}
	return h
}

// work returns what the node does for a job, which begins with the first order.
func (n *fleetNode) work(id string) *fleetWork {
	if n.works[id] == nil {
		n.works[id] = &fleetWork{ranges: map[param.RangeID]bool{}, workers: map[param.Worker]param.Term{}, perTally: fleetRate * fleetEpoch}
	}
	return n.works[id]
}

// obey does what the coordinator says, at once and well.
func (n *fleetNode) obey(m *parleyv1.CoordinatorMessage) {
	n.mu.Lock()
	defer n.mu.Unlock()
	answer := &parleyv1.AgentMessage{}
	switch b := m.GetBody().(type) {
	case *parleyv1.CoordinatorMessage_Ack:
		sent, known := n.beats[b.Ack.GetSequence()]
		if !known { // it acknowledges an attachment, or a heartbeat that was forgotten with its session
			return
		}
		took := int64(time.Since(sent))
		delete(n.beats, b.Ack.GetSequence())
		for old := n.slowest.Load(); took > old && !n.slowest.CompareAndSwap(old, took); old = n.slowest.Load() {
		}
		return
	case *parleyv1.CoordinatorMessage_Scan:
		n.work(b.Scan.GetJob())
		answer.Body = &parleyv1.AgentMessage_Scanned{Scanned: &parleyv1.Scanned{Job: b.Scan.GetJob(), Train: n.share.manifest()}}
	case *parleyv1.CoordinatorMessage_Probe:
		n.work(b.Probe.GetJob())
		answer.Body = &parleyv1.AgentMessage_Probed{Probed: &parleyv1.Probed{Job: b.Probe.GetJob()}}
	case *parleyv1.CoordinatorMessage_Create:
		w := n.work(b.Create.GetJob())
		w.era, w.perTally = b.Create.GetEra(), uint64(b.Create.GetPerTally())
		clear(w.ranges)
		for _, r := range b.Create.GetRanges() {
			w.ranges[r.GetRange()] = true
		}
		answer.Body = &parleyv1.AgentMessage_Created{Created: &parleyv1.Created{Job: b.Create.GetJob(), Era: w.era}}
	case *parleyv1.CoordinatorMessage_Prepare:
		n.work(b.Prepare.GetJob()).prepared = true
		answer.Body = &parleyv1.AgentMessage_Prepared{Prepared: &parleyv1.Prepared{Job: b.Prepare.GetJob()}}
	case *parleyv1.CoordinatorMessage_Fence:
		f := &parleyv1.Fenced{Job: b.Fence.GetJob()}
		for _, x := range b.Fence.GetFences() {
			f.Fences = append(f.Fences, &parleyv1.Fence{Worker: x.GetWorker(), Term: x.GetTerm(), Next: param.Round(n.round(f.GetJob()))})
		}
		answer.Body = &parleyv1.AgentMessage_Fenced{Fenced: f}
	case *parleyv1.CoordinatorMessage_Assign:
		n.begin(b.Assign.GetJob())
		for _, x := range b.Assign.GetWorkers() {
			n.work(b.Assign.GetJob()).workers[x.GetWorker()] = x.GetTerm()
		}
		return
	case *parleyv1.CoordinatorMessage_Release:
		for _, x := range b.Release.GetWorkers() {
			delete(n.work(b.Release.GetJob()).workers, x.GetWorker())
			n.out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_WorkerEnd{WorkerEnd: &parleyv1.WorkerEnd{Job: b.Release.GetJob(), Worker: x.GetWorker(), Term: x.GetTerm(), Round: param.Round(n.round(b.Release.GetJob())), Released: true}}})
		}
		return
	case *parleyv1.CoordinatorMessage_Snapshot:
		out := n.out
		time.AfterFunc(fleetStep, func() { out.Put(snapped(b.Snapshot)) })
		return
	case *parleyv1.CoordinatorMessage_Commit:
		name := b.Commit.GetName()
		answer.Body = &parleyv1.AgentMessage_Committed{Committed: &parleyv1.Committed{Job: b.Commit.GetJob(), Name: name, Kept: n.keep(b.Commit.GetJob(), name.GetDir(), int(b.Commit.GetKeep()))}}
	case *parleyv1.CoordinatorMessage_Yield: // it would have to come from the other node
		answer.Body = &parleyv1.AgentMessage_Yielded{Yielded: &parleyv1.Yielded{Job: b.Yield.GetJob(), Range: b.Yield.GetRange(), Fault: &parleyv1.Fault{Message: "simulated nodes hand nothing over"}}}
	case *parleyv1.CoordinatorMessage_End:
		delete(n.works, b.End.GetJob())
		return
	default:
		return
	}
	n.out.Put(answer)
}

// snapped says that the parts of a checkpoint are written.
func snapped(m *parleyv1.Snapshot) *parleyv1.AgentMessage {
	s := &parleyv1.Snapped{Job: m.GetJob(), Name: m.GetName(), Parts: map[param.RangeID][]byte{}}
	for _, id := range m.GetRanges() {
		text, err := json.Marshal(checkpoint.Part{Range: id, File: fmt.Sprintf("range-%d-%08x.part", id, m.GetName().GetVersion()), Bytes: 1 << 20, CRC32C: 1 << 31})
		if err != nil {
			panic(err) // plain values
		}
		s.Parts[id] = text
	}
	return &parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Snapped{Snapped: s}}
}
