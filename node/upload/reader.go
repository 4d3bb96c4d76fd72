package upload

import (
	"cmp"
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"sync"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// readBytes is the most data that one Read request returns.
const readBytes = 1 << 20

// reader reads an upload from one of its holders (the trainers that store it), and fails over to another.
type reader struct {
	ctx    context.Context // canceling it ends the reads and closes the connections
	client *Client
	name   string

	mu     sync.Mutex // held while a new holder is found, so that concurrent failed reads share one search
	holder *holder
	lost   error
}

type holder struct {
	*parleyv1.NodeReport
	remote parleyv1.UploadsClient // nil if the holder is this node
}

// open returns a reader of an upload. The caller must cancel ctx to close its connections.
func (c *Client) open(ctx context.Context, name string) (*io.SectionReader, error) {
	r := &reader{ctx: ctx, client: c, name: name}
	h, err := r.holderAfter(nil)
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(r, 0, h.Size), nil
}

// holderAfter returns the holder to read from. If the current one is failed, it first looks for another. Passing nil
// finds the first holder.
func (r *reader) holderAfter(failed *holder) (*holder, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holder == failed && r.lost == nil {
		r.lost = r.client.retry(r.ctx, r.findLocked)
	}
	// The job must fail, since retrying on another trainer would not find the upload either.
	if param.IsUnavailable(r.lost) {
		r.lost = param.Errorf(param.Corrupt, "the upload is not available (%v). Start the trainers that had it, "+
			"or run the command again on the machine that has the files", r.lost)
	}
	return r.holder, r.lost
}

// findLocked chooses a trainer that has the upload: this node if possible, and otherwise a random one. It avoids the
// current holder, which has failed, unless there is no other.
func (r *reader) findLocked(entry string) error {
	c := r.client
	nodes, err := c.trainers(r.ctx, entry, r.name, 0)
	nodes = filter(nodes, (*parleyv1.NodeReport).GetHas)
	if len(nodes) == 0 {
		return cmp.Or(err, param.Errorf(param.Retryable, "no running trainer has a copy"))
	}
	if len(nodes) > 1 && r.holder != nil {
		nodes = filter(nodes, func(n *parleyv1.NodeReport) bool { return n.Node != r.holder.Node })
	}
	own := slices.IndexFunc(nodes, c.isOwn)
	if own >= 0 {
		r.holder = &holder{NodeReport: nodes[own]}
		return nil
	}
	n := nodes[rand.N(len(nodes))]
	conn, err := c.Network.Dial(cmp.Or(c.route(r.ctx, entry, n), entry), rpc.Data)
	if err != nil {
		return err
	}
	context.AfterFunc(r.ctx, func() { conn.Close() })
	r.holder = &holder{n, parleyv1.NewUploadsClient(conn)}
	return nil
}

// ReadAt implements io.ReaderAt for a range within the upload.
func (r *reader) ReadAt(p []byte, offset int64) (n int, err error) {
	for piece := range slices.Chunk(p, readBytes) {
		if err := r.readPiece(piece, offset+int64(n)); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

func (r *reader) readPiece(p []byte, offset int64) (err error) {
	var h *holder
	for range 2 * copies {
		h, err = r.holderAfter(h)
		if err != nil {
			return err
		}
		err = r.readFrom(h, p, offset)
		if err == nil || r.ctx.Err() != nil {
			return err
		}
	}
	// %v rather than %w, so that callers cannot mistake the error for io.EOF.
	return param.Errorf(param.Corrupt, "cannot read the upload from trainer %s: %v", h.Node, err)
}

func (r *reader) readFrom(h *holder, p []byte, offset int64) error {
	if h.remote == nil {
		return r.client.Own.Store.readAt(p, r.name, offset)
	}
	reply, err := h.remote.Read(r.ctx, &parleyv1.ReadUploadRequest{Name: r.name, Holder: h.Node, Offset: offset, Length: uint32(len(p))})
	if copy(p, reply.GetData()) < len(p) {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	return nil
}

// copyAll copies a section with a large buffer, since each read of a remote upload is a request.
func copyAll(dst io.Writer, src *io.SectionReader) error {
	// The wrapper hides dst's ReadFrom method, which would bypass the buffer.
	_, err := io.CopyBuffer(struct{ io.Writer }{dst}, src, make([]byte, min(src.Size()+1, readBytes)))
	return err
}
