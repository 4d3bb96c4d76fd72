package upload

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// pieceBytes is the amount of data in one message. It is small enough to stay in the CPU cache while it is hashed,
	// written to disk and forwarded.
	pieceBytes = 256 << 10
	// closeTimeout limits the wait for the holders to unpin an upload, or to remove their partial copies.
	closeTimeout = 5 * time.Second
)

// sender is the client side of a Put stream. Its calls need no timeouts, since the connection's keepalive ends them if
// the peer vanishes.
type sender struct {
	conn   rpc.Conn
	stream parleyv1.Uploads_PutClient
	cancel context.CancelFunc
	needed bool // the receiver has asked for the data, because it has no copy to supply it from
}

// newSender sends the header, and takes ownership of the connection.
func newSender(ctx context.Context, conn rpc.Conn, h *parleyv1.PutHeader) (*sender, error) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := parleyv1.NewUploadsClient(conn).Put(ctx)
	var reply *parleyv1.PutReply
	if err == nil {
		_ = stream.Send(&parleyv1.PutRequest{Header: h}) // if Send fails, Recv returns the actual error
		reply, err = stream.Recv()
	}
	if err != nil {
		cancel()
		conn.Close()
		return nil, err
	}
	return &sender{conn: conn, stream: stream, cancel: cancel, needed: reply.GetSend()}, nil
}

// send sends a message on the stream, unless the receiver has said that it does not need the data.
func (s *sender) send(r *parleyv1.PutRequest) error {
	if !s.needed {
		return nil
	}
	err := s.stream.Send(r)
	if errors.Is(err, io.EOF) {
		return cmp.Or(s.awaitStored(), err)
	}
	return err
}

// Write implements io.Writer.
func (s *sender) Write(p []byte) (int, error) {
	for piece := range slices.Chunk(p, pieceBytes) {
		if err := s.send(&parleyv1.PutRequest{Data: piece}); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (s *sender) commit() error { return s.send(&parleyv1.PutRequest{Commit: true}) }

func (s *sender) awaitStored() error {
	_, err := s.stream.Recv()
	return err
}

// close ends the stream. That unpins a committed upload, and aborts one that was not committed.
func (s *sender) close() {
	defer time.AfterFunc(closeTimeout, s.cancel).Stop()
	_ = s.stream.CloseSend()
	_, _ = s.stream.Recv()
	s.cancel()
	s.conn.Close()
}

// receiver is one node's side of a Put. Uploads use chain replication: each node forwards the data to the next holder.
// A node in the chain already has a copy, is writing one, or only relays.
type receiver struct {
	stream parleyv1.Uploads_PutServer
	header *parleyv1.PutHeader
	stored *os.File // this node's existing copy, or nil
	copy   *partial // the new copy that this node is writing, or nil
	next   *sender  // nil at the end of the chain
}

// Put receives an upload. It stores a copy if this node is the first of the header's holders, and forwards the data to
// the remaining holders.
func (s *Service) Put(stream parleyv1.Uploads_PutServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	h := first.GetHeader()
	if err := authorizeCall(stream.Context(), h.GetName()); err != nil {
		return err
	}
	by := pki.CallerOf(stream.Context())
	if by != nil && by.Node && !by.May(coordinator, trainer) && !isCheckpoint(h.Name) {
		return param.Errorf(param.Denied, "permission denied for %s: a parameter server stores only checkpoints", by.Name)
	}
	h.FromServer = h.FromServer && (by == nil || by.Node)
	if h.GetSize() < 0 || len(h.GetHolders()) == 0 || len(h.GetHolders()) > copies {
		return param.Errorf(param.Invalid, "the header of the upload is malformed")
	}
	defer s.Store.pin(h.GetName())()
	r := &receiver{stream: stream, header: h}
	defer r.close()
	err = r.open(stream.Context(), s)
	if err == nil {
		err = r.transfer()
	}
	if err == nil {
		err = r.commit()
	}
	if err != nil {
		return s.explainFull(err)
	}
	_, _ = stream.Recv() // keep the upload pinned until the caller closes the stream
	return nil
}

// open opens or creates this node's copy, and connects to the next node.
func (r *receiver) open(ctx context.Context, s *Service) (err error) {
	h := r.header
	if h.Holders[0] == s.Node {
		h.Holders = h.Holders[1:]
		err = r.openCopy(ctx, s.Store)
	} else if h.Relayed {
		return errRestarted
	}
	if param.KindOf(err) == param.Full {
		return s.noRoom(err)
	}
	if err != nil || len(h.Holders) == 0 {
		return err
	}
	conn, err := s.dial(h.Holders[0])
	if err != nil {
		return err
	}
	h.Relayed = true
	r.next, err = newSender(ctx, conn, h)
	return err
}

func (r *receiver) openCopy(ctx context.Context, s *Store) (err error) {
	if isCheckpoint(r.header.Name) { // its name does not tell its content, so an existing copy is replaced
		r.copy, err = s.createCheckpointFile(ctx, r.header)
		return err
	}
	r.stored, err = os.Open(s.path(r.header.Name))
	if err != nil {
		r.copy, err = s.create(ctx, r.header.Size)
	}
	return err
}

// transfer tells the caller whether it must send the data. It then copies the data, from the caller or from this node's
// existing copy, to the new copy and the next node, and verifies its hash.
func (r *receiver) transfer() error {
	needed := r.stored == nil && (r.copy != nil || r.next.needed)
	err := r.stream.Send(&parleyv1.PutReply{Send: needed})
	if err != nil || !needed && r.stored == nil {
		return err
	}
	hash := xxh3.New()
	w := io.Writer(hash)
	if r.next != nil {
		w = io.MultiWriter(w, r.next)
	}
	if r.copy != nil {
		w = io.MultiWriter(w, r.copy.sparing())
	}
	if needed {
		err = r.receive(w)
	} else {
		_, err = io.Copy(w, r.stored)
	}
	switch {
	case err != nil || sum(hash) == r.header.Hash:
		return err
	case needed:
		return errChanged
	}
	os.Remove(r.stored.Name())
	return param.Errorf(param.Retryable, "a stored copy was damaged")
}

var errChanged = param.Errorf(param.Invalid, "the data changed while it was uploaded: run the command again when it is complete")

func (r *receiver) receive(w io.Writer) error {
	var buffer []byte
	for left := r.header.Size; ; {
		m, err := rpc.RecvPut(r.stream, &buffer)
		if err != nil || m.GetCommit() {
			return err
		}
		left -= int64(len(m.GetData()))
		if left < 0 {
			return errChanged
		}
		if _, err := w.Write(m.GetData()); err != nil {
			return err
		}
	}
}

// commit makes this node's copy permanent, but only after the rest of the chain has committed, so that a failure
// further down leaves nothing behind here.
func (r *receiver) commit() (err error) {
	if r.next != nil {
		err = r.next.commit()
	}
	if r.copy != nil && err == nil {
		err = r.copy.Sync() // overlaps with the next node's sync
	}
	if r.next != nil && err == nil {
		err = r.next.awaitStored()
	}
	if r.copy != nil && err == nil {
		err = r.copy.commit(r.stream.Context(), r.header)
	}
	if err != nil {
		return err
	}
	return r.stream.Send(&parleyv1.PutReply{})
}

func (r *receiver) close() {
	if r.stored != nil {
		r.stored.Close()
	}
	if r.copy != nil {
		r.copy.close()
	}
	if r.next != nil {
		r.next.close()
	}
}
