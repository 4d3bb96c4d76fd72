package upload

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// copies is the number of trainers that store each upload, unless the cluster has fewer.
	copies = 2
	// A request to an unavailable node is retried for retryTimeout, which is long enough for the node to restart.
	retryTimeout, retryInterval = 30 * time.Second, time.Second
	// routeTimeout bounds the attempt to reach a trainer at one of its addresses.
	routeTimeout = 2 * time.Second
)

// Client stores and reads uploads. Its fields must not change while it is in use.
type Client struct {
	Network rpc.Network
	// Entry returns the address of the entry node. That node queries all others on the client's behalf
	// (Service.Survey), and relays data to those that the client cannot reach.
	Entry func() string
	// Failover, if set, is called before a retry, and may change the entry node. Its error ends the retries.
	Failover func(context.Context) error
	// Offline, if set, reports an outage of this machine's link, which does not count against retryTimeout.
	Offline func() bool
	// Unreachable, if set, says why nodes with a role get no work. It is called while a Session waits for such a node.
	Unreachable func(ctx context.Context, role string) []string
	// Own is the service of the node on which this client runs. It is nil in a command-line client.
	Own *Service
	// AtCoordinator puts a copy of each upload on the coordinator's node, if that is a trainer with room. In a cluster
	// that ends with that node anyway, uploads then survive the loss of any number of others. So do checkpoints.
	AtCoordinator bool

	routes sync.Map // caches route: maps a node's name to its reachable address, or to ""
}

// retry calls try with the entry node's address. It repeats the call for up to retryTimeout, as long as the error says
// that a node is unavailable.
func (c *Client) retry(ctx context.Context, try func(entry string) error) error {
	err := try(c.Entry())
	for failed := time.Now(); param.IsUnavailable(err) && time.Since(failed) < retryTimeout; err = try(c.Entry()) {
		c.routes.Clear()
		if c.Offline != nil && c.Offline() {
			failed = time.Now()
		}
		if !clock.Sleep(ctx, retryInterval) {
			return context.Cause(ctx)
		}
		if c.Failover != nil {
			if err := c.Failover(ctx); err != nil {
				return err
			}
		}
	}
	return err
}

func (c *Client) survey(ctx context.Context, entry string, r *parleyv1.SurveyRequest) (*parleyv1.SurveyReply, error) {
	conn, err := c.Network.Dial(entry, rpc.Control)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return parleyv1.NewUploadsClient(conn).Survey(ctx, r)
}

// trainers asks all trainers whether they have an upload, or room for size bytes. It orders their reports by a hash of
// the upload's and the node's name (rendezvous hashing), which spreads uploads evenly over the trainers.
func (c *Client) trainers(ctx context.Context, entry, name string, size int64) ([]*parleyv1.NodeReport, error) {
	probe := &parleyv1.SurveyRequest_Upload{Upload: &parleyv1.UploadProbe{Name: name, Size: size}}
	reply, err := c.survey(ctx, entry, &parleyv1.SurveyRequest{Subject: probe})
	nodes := withRole(reply.GetNodes(), trainer)
	slices.SortFunc(nodes, func(a, b *parleyv1.NodeReport) int { return cmp.Compare(digest(name+a.Node), digest(name+b.Node)) })
	return nodes, err
}

func filter(nodes []*parleyv1.NodeReport, keep func(*parleyv1.NodeReport) bool) []*parleyv1.NodeReport {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *parleyv1.NodeReport) bool { return !keep(n) })
}

func withRole(nodes []*parleyv1.NodeReport, role string) []*parleyv1.NodeReport {
	return filter(nodes, func(n *parleyv1.NodeReport) bool { return slices.Contains(n.Roles, role) })
}

// route returns an address at which this machine can reach a node, or "" if there is none. It checks the name of
// whoever responds, since outside of the cluster's network the same address may belong to a different node.
func (c *Client) route(ctx context.Context, entry string, n *parleyv1.NodeReport) (address string) {
	if c.Own != nil { // the last address is the advertised one, by which the coordinator knows the node
		return n.Addresses[len(n.Addresses)-1]
	}
	if known, ok := c.routes.Load(n.Node); ok {
		return known.(string)
	}
	for _, candidate := range append([]string{entry}, n.Addresses...) {
		ctx, cancel := context.WithTimeout(ctx, routeTimeout)
		reply, _ := c.survey(ctx, candidate, &parleyv1.SurveyRequest{Local: true})
		cancel()
		if len(reply.GetNodes()) == 1 && reply.Nodes[0].Node == n.Node {
			address = candidate
			break
		}
	}
	c.routes.Store(n.Node, address)
	return address
}

var errDisabled = param.Errorf(param.Full, "the trainers take no uploads. Start them with --max-uploads, or %s", sharedStorage)

// place chooses the trainers that will hold an upload. It prefers those that already have it to those that have room.
func place(trainers []*parleyv1.NodeReport) ([]*parleyv1.NodeReport, error) {
	if len(trainers) == 0 {
		return nil, param.Errorf(param.Retryable, "no trainer responds")
	}
	var holders, others []*parleyv1.NodeReport
	var refusal error
	for _, n := range trainers {
		switch {
		case n.Limit == 0:
		case n.Has:
			holders = append(holders, n)
		case n.Fault == nil:
			others = append(others, n)
		default:
			refusal = noRoom("trainer "+n.Node, n.Fault.Err())
		}
	}
	holders = append(holders, others...)
	if len(holders) == 0 || len(holders) < copies && refusal != nil {
		return nil, cmp.Or(refusal, errDisabled)
	}
	return holders[:min(len(holders), copies)], nil
}

// content describes the data that put stores as an upload.
type content struct {
	name, hash string
	size       int64
	stamp      int64                 // only for a file of a checkpoint
	write      func(io.Writer) error // writes the data; called again for each attempt that must send it
}

// receipt says how an upload was stored.
type receipt struct {
	*sender // the open stream, which keeps the upload from being evicted until it is closed
	copies  int
	relayed bool // the data went through the entry node, since the first holder was unreachable
}

func (r receipt) destination() string {
	text := display.Plural(r.copies, "trainer")
	if r.relayed {
		text += ", relayed by the coordinator's node,"
	}
	return text
}

// put stores an upload, and returns once all copies are stored. If a trainer fails, it chooses the holders again and
// starts over.
func (c *Client) put(ctx context.Context, data content) (r receipt, err error) {
	err = c.retry(ctx, func(entry string) error {
		trainers, err := c.trainers(ctx, entry, data.name, data.size)
		if err != nil {
			return err
		}
		if c.AtCoordinator {
			others := filter(trainers, func(n *parleyv1.NodeReport) bool { return !slices.Contains(n.Roles, coordinator) })
			trainers = append(withRole(trainers, coordinator), others...)
		}
		holders, err := place(trainers)
		if err != nil {
			return err
		}
		direct := c.route(ctx, entry, holders[0])
		r.copies, r.relayed = len(holders), direct == ""
		r.sender, err = c.send(ctx, cmp.Or(direct, entry), holders, data)
		return err
	})
	return r, err
}

func (c *Client) headerOf(data content) *parleyv1.PutHeader {
	return &parleyv1.PutHeader{Name: data.name, Size: data.size, Hash: data.hash,
		Stamp: data.stamp, FromServer: c.Own != nil}
}

func (c *Client) isOwn(n *parleyv1.NodeReport) bool { return c.Own != nil && n.Node == c.Own.Node }

func (c *Client) send(ctx context.Context, address string, holders []*parleyv1.NodeReport, data content) (*sender, error) {
	h := c.headerOf(data)
	h.Holders = buffer.Map(holders, (*parleyv1.NodeReport).GetNode)
	conn, err := c.Network.Dial(address, rpc.Data)
	if err != nil {
		return nil, err
	}
	s, err := newSender(ctx, conn, h)
	if err != nil {
		return nil, err
	}
	if s.needed {
		w := bufio.NewWriterSize(s, pieceBytes)
		err = cmp.Or(data.write(w), w.Flush())
	}
	if err == nil {
		err = cmp.Or(s.commit(), s.awaitStored())
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// discard asks the trainers to remove an upload, or the results of a job. It ignores errors, since the files will be
// evicted eventually.
func (c *Client) discard(ctx context.Context, name string) {
	_ = c.discardAt(context.WithoutCancel(ctx), c.Entry(), &parleyv1.DiscardRequest{Name: name})
}

func (c *Client) discardAt(ctx context.Context, address string, r *parleyv1.DiscardRequest) error {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	conn, err := c.Network.Dial(address, rpc.Control)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = parleyv1.NewUploadsClient(conn).Discard(ctx, r)
	return err
}
