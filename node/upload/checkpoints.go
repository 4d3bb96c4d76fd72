package upload

import (
	"cmp"
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Checkpoints is the checkpoint.Store of a job without shared storage: the union of the files that the nodes hold for
// it. See docs/adr/0060-checkpoints-on-nodes.md.
//
// List asks all nodes. Open and Remove go by that listing, so a file must have been listed since it was written.
// Package checkpoint always does that.
type Checkpoints struct {
	client   *Client
	dir      string           // in each node's Store
	progress func(bytes Size) // is told of each piece that is read, and of each file that is sent
	// writing has an element while a file is written. One at a time leaves the rounds all cores but one. It also competes
	// for the link as a single connection, where the rounds have one for each node.
	writing chan struct{}

	mu     sync.Mutex // held while the nodes are asked, so that an older listing never replaces a newer one
	nodes  []*parleyv1.NodeReport
	listed time.Time
}

// listingAge is how long a listing is reused. Most servers only write, and need not ask all nodes for each checkpoint.
const listingAge = 5 * time.Minute

// Checkpoints returns the store that job.Uploads.Checkpoints names.
func (c *Client) Checkpoints(name string) *Checkpoints {
	return &Checkpoints{client: c, dir: CheckpointsDir + name, progress: func(Size) {}, writing: make(chan struct{}, 1)}
}

// String names the store in messages.
func (s *Checkpoints) String() string { return "the nodes' upload-store/" + s.dir }

// listing returns the reports of the nodes that can hold checkpoints, and asks for new ones if they are older than age.
func (s *Checkpoints) listing(ctx context.Context, age time.Duration) ([]*parleyv1.NodeReport, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.listed) < age {
		return s.nodes, nil
	}
	subject := &parleyv1.SurveyRequest_Checkpoints{Checkpoints: s.dir}
	reply, err := s.client.survey(ctx, s.client.Entry(), &parleyv1.SurveyRequest{Subject: subject})
	if err != nil {
		return nil, err
	}
	s.nodes, s.listed = filter(reply.Nodes, (*parleyv1.NodeReport).GetHas), time.Now()
	return s.nodes, nil
}

// List implements checkpoint.Store.
func (s *Checkpoints) List(ctx context.Context, prefix string) (names []string, err error) {
	nodes, err := s.listing(ctx, 0)
	for _, n := range nodes {
		for name := range n.Files {
			if strings.HasPrefix(name, prefix) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// latestStamp returns the stamp of a file's current content, or 0 if no node has the file.
func latestStamp(nodes []*parleyv1.NodeReport, name string) (stamp int64) {
	for _, n := range nodes {
		stamp = max(stamp, n.Files[name].GetStamp())
	}
	return stamp
}

// holdersOf returns the nodes that have a file with the given stamp.
func holdersOf(nodes []*parleyv1.NodeReport, name string, stamp int64) []*parleyv1.NodeReport {
	return filter(nodes, func(n *parleyv1.NodeReport) bool { return n.Files[name] != nil && n.Files[name].Stamp == stamp })
}

// address returns where requests for a node go: to the node itself, or else to the entry node, which relays them.
func (s *Checkpoints) address(ctx context.Context, n *parleyv1.NodeReport) string {
	entry := s.client.Entry()
	return cmp.Or(s.client.route(ctx, entry, n), entry)
}

// Remove implements checkpoint.Store. Only a node may call it. The copy of a node that does not respond is listed again
// later, and is then pruned again.
func (s *Checkpoints) Remove(ctx context.Context, name string) error {
	nodes, err := s.listing(ctx, listingAge)
	for _, n := range nodes {
		if n.Files[name] != nil {
			request := &parleyv1.DiscardRequest{Local: true, Name: s.dir + "/" + name}
			err = cmp.Or(err, s.client.discardAt(ctx, s.address(ctx, n), request))
		}
	}
	return err
}

// RemoveAll removes the store from all nodes that respond. On the others it expires.
func (s *Checkpoints) RemoveAll(ctx context.Context) { s.client.discard(ctx, s.dir) }

// RemoveOwn removes the files that this node holds.
func (s *Checkpoints) RemoveOwn() error { return s.client.Own.Store.removeCheckpoints(s.dir) }

// Open implements checkpoint.Store.
func (s *Checkpoints) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	nodes, err := s.listing(ctx, listingAge)
	if err != nil {
		return nil, err
	}
	holders := s.byPreference(holdersOf(nodes, name, latestStamp(nodes, name)), name)
	if len(holders) == 0 {
		return nil, fs.ErrNotExist
	}
	return &checkpointReader{ctx: ctx, store: s, name: s.dir + "/" + name, holders: holders,
		size: holders[0].Files[name].Size, piece: minPiece}, nil
}

// A checkpointReader sizes its requests to take about pieceTime: on a slow link the job's events wait behind them.
const minPiece, pieceTime = 32 << 10, 500 * time.Millisecond

// checkpointReader reads a file from its first holder, and goes on with the next one if that fails.
type checkpointReader struct {
	ctx          context.Context
	store        *Checkpoints
	name         string
	holders      []*parleyv1.NodeReport
	conn         rpc.Conn // for holders[0], or nil
	offset, size int64
	piece        int64  // the size of the next request
	unread       []byte // of the last reply
}

func (r *checkpointReader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if r.offset == r.size {
			return 0, io.EOF
		}
		err := r.request()
		if err != nil && len(r.holders) == 1 {
			return 0, param.Errorf(param.Retryable, "node %s: %v", r.holders[0].Node, err)
		} else if err != nil {
			r.Close()
			r.holders, r.conn = r.holders[1:], nil
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *checkpointReader) request() (err error) {
	if r.conn == nil {
		r.conn, err = r.store.client.Network.Dial(r.store.address(r.ctx, r.holders[0]), rpc.Data)
		if err != nil {
			return err
		}
	}
	began, length := time.Now(), min(r.piece, r.size-r.offset)
	request := &parleyv1.ReadUploadRequest{Name: r.name, Holder: r.holders[0].Node,
		Offset: r.offset, Length: uint32(length)}
	reply, err := parleyv1.NewUploadsClient(r.conn).Read(r.ctx, request)
	if int64(len(reply.GetData())) != length {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	r.unread, r.offset = reply.Data, r.offset+length
	r.piece = min(max(length*int64(pieceTime)/int64(1+time.Since(began)), minPiece), 4*length, readBytes)
	r.store.progress(Size(length))
	return nil
}

func (r *checkpointReader) Close() error {
	if r.conn == nil {
		return nil
	}
	return r.conn.Close()
}
