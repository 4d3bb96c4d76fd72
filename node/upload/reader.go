package upload

import (
	"cmp"
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"sync"

	"parley/internal/param"
	"parley/internal/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// readBytes bounds the range of one request.
const readBytes = 1 << 20

// reader reads an upload from one of its holders, and from another if that fails.
type reader struct {
	ctx    context.Context // bounds its reads and its connections
	client *Client
	name   string

	mu     sync.Mutex // held during the search for a holder, so that there is one for all reads that have failed
	holder *holder
	lost   error
}

type holder struct {
	*parleyv1.NodeReport
	remote parleyv1.UploadsClient // nil if it is this node
}

// open returns a reader of an upload. The caller ends ctx to release it.
func (c *Client) open(ctx context.Context, name string) (*io.SectionReader, error) {
	r := &reader{ctx: ctx, client: c, name: name}
	h, err := r.holderAfter(nil)
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(r, 0, h.Size), nil
}

// holderAfter returns the current holder, unless that is the one that has failed.
func (r *reader) holderAfter(failed *holder) (*holder, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.holder == failed && r.lost == nil {
		r.lost = r.client.retry(r.ctx, r.findLocked)
	}
	if param.IsUnavailable(r.lost) { // no other trainer would find it either
		r.lost = param.Errorf(param.Corrupt, "the upload is not available (%v). Start the trainers that had it, "+
			"or run the command again on the machine that has the files", r.lost)
	}
	return r.holder, r.lost
}

// findLocked prefers this node as the holder, and avoids the one that has failed.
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
	own := slices.IndexFunc(nodes, func(n *parleyv1.NodeReport) bool { return c.Own != nil && n.Node == c.Own.Node })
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
	return param.Errorf(param.Corrupt, "cannot read the upload from trainer %s: %v", h.Node, err) // not io.EOF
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

// copyAll copies a section with as few requests as possible.
func copyAll(dst io.Writer, src *io.SectionReader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{dst}, src, make([]byte, min(src.Size()+1, readBytes))) // without ReadFrom
	return err
}
