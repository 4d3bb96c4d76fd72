package agent

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"parley/datashard"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	parleyv1 "parley/proto/parley/v1"
)

// peerBackoff is for how long a trainer that failed to respond is not asked again.
const peerBackoff = 30 * time.Second

// peerSet is what a trainer knows of the job's other trainers. It is safe for concurrent use.
type peerSet struct {
	mu        sync.Mutex
	addresses []string
	passes    []string // the job's access secrets, newest last: a new coordinator may issue another
	failed    map[string]time.Time
	// substitutes are the trainers that have decoded splits, or counted categories, in place of their holders.
	substitutes map[any]string
}

// setSplit identifies a split of a job.
type setSplit struct {
	test bool
	plan.SplitID
}

// update takes the trainers and the pass from an order.
func (p *peerSet) update(addresses []string, pass string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed == nil {
		p.failed, p.substitutes = map[string]time.Time{}, map[any]string{}
	}
	p.addresses = addresses
	p.addPassLocked(pass)
}

// addPass takes the pass from an order that names no trainers.
func (p *peerSet) addPass(pass string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addPassLocked(pass)
}

func (p *peerSet) addPassLocked(pass string) {
	if !slices.Contains(p.passes, pass) {
		p.passes = append(p.passes, pass)
	}
}

func (p *peerSet) count() int { return len(p.list()) }

func (p *peerSet) list() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.addresses
}

func (p *peerSet) pass() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.passes[len(p.passes)-1]
}

func (p *peerSet) accepts(pass string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return pass != "" && slices.Contains(p.passes, pass)
}

// choose returns the trainer to ask for an item, which is a setSplit or names some categories. It may be self. If the
// holder has failed, it picks a substitute by rendezvous hashing. All trainers then pick the same one, so the item is
// computed only once more.
func (p *peerSet) choose(item any, holder, self string, now time.Time) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	usable := func(address string) bool { return now.Sub(p.failed[address]) > peerBackoff }
	if address := cmp.Or(p.substitutes[item], holder); usable(address) {
		return address
	}
	rank := func(address string) uint64 {
		h := fnv.New64a()
		fmt.Fprint(h, address, item)
		x := h.Sum64() * 0x9E3779B97F4A7C15 // FNV mixes its last bytes poorly
		return x ^ x>>32
	}
	best := self
	for _, address := range p.addresses {
		if usable(address) && rank(address) > rank(best) {
			best = address
		}
	}
	p.substitutes[item] = best
	return best
}

// fail notes that a trainer has not delivered rows, and reports whether that is news.
func (p *peerSet) fail(address string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, known := p.failed[address]
	p.failed[address] = now
	return !known
}

// fetchRows returns the datashard.PeerFunc of one of the job's datasets.
func (w *jobData) fetchRows(test bool) datashard.PeerFunc {
	return func(ctx context.Context, holder string, r datashard.ExtentRequest, buffer *[]byte) (*datashard.Extent, error) {
		reply, err := w.fetch(ctx, setSplit{test, r.Split}, holder, encodeExtentRequest(test, r), buffer)
		if reply == nil {
			return nil, err
		}
		if len(reply.GetData()) == 0 { // the holder has declined to parse the rows
			w.agent.fallbacks.Add(1)
		}
		return &datashard.Extent{Data: reply.GetData(), Rows: reply.GetRows(), Skip: reply.GetSkip(),
			Line: reply.GetLine(), Offset: reply.GetOffset(), Digest: reply.GetDigest()}, err
	}
}

func encodeExtentRequest(test bool, r datashard.ExtentRequest) *parleyv1.GetRowsRequest {
	split := &parleyv1.RowSplit{Test: test, File: uint32(r.Split.File), Part: uint32(r.Split.Part),
		Parts: uint32(r.Split.Parts), Separator: uint32(r.Split.Separator), ByRows: r.Split.ByRows}
	if r.ShardKey == "" {
		raw := &parleyv1.RawRows{Split: split, From: r.From, To: r.To, Line: r.Line}
		return &parleyv1.GetRowsRequest{Want: &parleyv1.GetRowsRequest_Raw{Raw: raw}}
	}
	parsed := &parleyv1.ParsedRows{Split: split, Shard: uint32(r.Shard), Key: r.ShardKey, Wanted: string(r.Wanted)}
	for _, run := range r.Runs {
		parsed.Spans = append(parsed.Spans, run.FirstRow, run.Rows)
	}
	if r.Wanted == "" {
		return &parleyv1.GetRowsRequest{Want: &parleyv1.GetRowsRequest_Shard{Shard: parsed}}
	}
	return &parleyv1.GetRowsRequest{Want: &parleyv1.GetRowsRequest_Run{Run: parsed}}
}

// fetch sends a request to the holder of an item (see peerSet.choose). After any error from a trainer it tries a
// substitute, and finally returns nil, so that the item is computed locally. Errors in the data itself surface then.
func (w *jobData) fetch(ctx context.Context, item any, holder string, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	self := w.agent.config.Bind
	for range w.peers.count() + 1 {
		address := w.peers.choose(item, holder, self, time.Now())
		if address == self {
			break
		}
		reply, err := w.askPeer(ctx, address, request, buffer)
		if err == nil || ctx.Err() != nil {
			return reply, context.Cause(ctx)
		}
		w.agent.fallbacks.Add(1)
		if w.peers.fail(address, time.Now()) {
			w.agent.config.Logger.Warn("a trainer did not deliver its rows: other trainers decode them again", "job", w.id, "address", address, "error", err)
		}
	}
	return nil, nil
}

// Fallbacks returns how many of this node's requests for rows or categories another trainer has declined or failed to
// answer. The work is then done again elsewhere, which costs time but does not change the model.
func (a *Agent) Fallbacks() int64 { return a.fallbacks.Load() }

// askPeer sends a request to a trainer. It waits as long as that one says that it is working on it.
func (w *jobData) askPeer(ctx context.Context, address string, request *parleyv1.GetRowsRequest, buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	conn, err := w.agent.dialer.dial(address, rpc.Data)
	if err != nil {
		return nil, err
	}
	request.Job, request.Pass = string(w.id), w.peers.pass()
	for {
		reply, err := callPeer(ctx, w.agent.config.Hearing.Silence, address, &w.decodeTicks, func(ctx context.Context) (*parleyv1.GetRowsReply, error) {
			return rpc.GetRows(ctx, conn, request, buffer)
		})
		if err != nil || reply.GetDecoding() {
			w.decodeTicks.Add(1)
		}
		if !reply.GetDecoding() {
			return reply, err
		}
	}
}

// decodingWait is how long a request waits for its split to be decoded, before the caller is told to ask again.
const decodingWait = time.Second

// enterFor returns the runner of a request's job, if the pass is right. The caller ends with its group.Done.
func (a *Agent) enterFor(m *parleyv1.GetRowsRequest) (*jobRunner, error) {
	a.mu.Lock()
	w := a.mu.jobs[param.JobID(m.GetJob())]
	a.mu.Unlock()
	if w == nil || !w.data.peers.accepts(m.GetPass()) || !w.enter() {
		return nil, param.Errorf(param.NotOwner, "job %s does not run on this node", m.GetJob())
	}
	return w, nil
}

// Rows gives other trainers the rows that this one has decoded, their categories, or dictionaries. It is an rpc.RowsFunc.
func (a *Agent) Rows(ctx context.Context, m *parleyv1.GetRowsRequest, buffer *[]byte) (_ *parleyv1.GetRowsReply, err error) {
	w, err := a.enterFor(m)
	if err != nil {
		return nil, err
	}
	defer w.group.Done()
	defer a.recoverCall(w.ctx, m.GetJob(), &err)
	switch want := m.GetWant().(type) {
	case *parleyv1.GetRowsRequest_Raw:
		r := datashard.ExtentRequest{From: want.Raw.GetFrom(), To: want.Raw.GetTo(), Line: want.Raw.GetLine()}
		return w.serveRows(ctx, want.Raw.GetSplit(), r, buffer)
	case *parleyv1.GetRowsRequest_Shard, *parleyv1.GetRowsRequest_Run:
		p := cmp.Or(m.GetShard(), m.GetRun())
		r := datashard.ExtentRequest{Shard: param.ShardID(p.GetShard()), ShardKey: p.GetKey()}
		r.Wanted = batch.KeySet(m.GetRun().GetWanted())
		for spans := p.GetSpans(); len(spans) >= 2; spans = spans[2:] {
			r.Runs = append(r.Runs, plan.Shard{FirstRow: spans[0], Rows: spans[1]})
		}
		if m.GetShard() != nil { // these are rows of the sample, which all trainers send to one of them
			rpc.CompressReplies(ctx)
		}
		return w.serveRows(ctx, p.GetSplit(), r, buffer)
	case *parleyv1.GetRowsRequest_Categories:
		return w.data.serveCategories(ctx, want.Categories, buffer)
	case *parleyv1.GetRowsRequest_Dictionary:
		return w.data.serveDictionary(ctx, want.Dictionary, buffer)
	}
	return nil, param.Errorf(param.Invalid, "unknown request for rows: install the same version on all nodes")
}

// serveRows responds to a request of fetchRows for the split m, which it decodes first if necessary.
func (w *jobRunner) serveRows(ctx context.Context, m *parleyv1.RowSplit, r datashard.ExtentRequest,
	buffer *[]byte) (*parleyv1.GetRowsReply, error) {
	data := w.data.dataset(m.GetTest())
	if data == nil {
		return nil, w.unprepared()
	}
	split := plan.SplitID{File: int(m.GetFile()), Part: int(m.GetPart()), Parts: int(m.GetParts()),
		ByRows: m.GetByRows(), Separator: byte(m.GetSeparator())}
	if !data.Splits().Decoded(split) {
		if done, err := w.data.await(ctx, setSplit{m.GetTest(), split}, func() error { return data.Splits().Decode(w.ctx, split) }); !done {
			return &parleyv1.GetRowsReply{Decoding: true}, err
		}
	}
	r.Split = split
	e, err := data.Extent(ctx, r, buffer)
	if err != nil {
		return nil, err
	}
	return &parleyv1.GetRowsReply{Data: e.Data, Rows: e.Rows, Skip: e.Skip, Line: e.Line, Offset: e.Offset, Digest: e.Digest}, nil
}

// peerTask is work that other trainers wait for, such as decoding a split. It outlives their requests.
type peerTask struct {
	done chan struct{}
	err  error // set before done is closed
}

// await reports whether the task with a key has succeeded within decodingWait. The first call for a key starts it.
func (w *jobData) await(ctx context.Context, key any, run func() error) (done bool, err error) {
	found, started := w.peerTasks.LoadOrStore(key, &peerTask{done: make(chan struct{})})
	task := found.(*peerTask)
	if !started {
		w.group.Go(func() {
			defer close(task.done)
			task.err = w.group.Do(run)
		})
	}
	return task.wait(ctx)
}

// wait reports whether the task has succeeded within decodingWait.
func (task *peerTask) wait(ctx context.Context) (done bool, err error) {
	select {
	case <-task.done:
		return task.err == nil, task.err
	case <-time.After(decodingWait):
		return false, nil
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}
}
