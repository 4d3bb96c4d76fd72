package psclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"google.golang.org/grpc/status"

	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/internal/rows/dictionary"
	parleyv1 "parley/proto/parley/v1"
)

// This file reads weights from the servers outside of rounds, through their gRPC call Read. Trainers do so to evaluate
// a model, and the node's agent to save it. All methods use a rangeReader, which retries while a server is unreachable
// or a range is moving, and resumes where it stopped.
//
// A key is the index of a parameter in the model. A column is the neighbouring keys of one feature, and its offset is
// its index in the range. A range of a very wide model stores only the columns that training has written.

// Weights appends the weights of all keys to dst. It waits for servers that are not there and
// ranges that are on their way, until ctx ends.
// It reads one range at a time: all of a large model at once can starve the heartbeats of client and server.
func (c *Client) Weights(ctx context.Context, dst []float32) ([]float32, error) {
	err := c.Ranges(ctx, param.RangeID(len(c.config.Servers)), func(piece []float32) error {
		dst = append(dst, piece...)
		return nil
	})
	return dst, err
}

// Values implements trainer.ServerClient. It returns the weights of the columns offsets[i] of each range i, in that
// order. It reads the ranges concurrently, and waits as Weights does.
func (c *Client) Values(ctx context.Context, offsets [][]uint32) ([]float32, error) {
	pieces := make([][][]float32, len(offsets))
	group, ctx := panics.WithContext(ctx)
	for i, all := range offsets {
		group.Go(func() error {
			for some := range slices.Chunk(all, readColumns) {
				r := rangeReader{client: c, id: param.RangeID(i), offsets: some, piece: func(p Piece) error {
					pieces[i] = append(pieces[i], p.Weights)
					return nil
				}}
				if err := r.readAll(ctx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := group.Wait()
	return slices.Concat(slices.Concat(pieces...)...), err
}

// readColumns bounds the columns of a request of Values, so that its list of offsets stays a small message.
const readColumns = 1 << 16

// Range reads the weights of one range at a single version, and passes them to piece in parts, in key order. piece may
// keep its argument. If the stream breaks or the range moves, Range resumes where it stopped. It retries until ctx
// ends, and then returns the error of the last attempt.
func (c *Client) Range(ctx context.Context, id param.RangeID, piece func([]float32) error) error {
	r := rangeReader{client: c, id: id, piece: func(p Piece) error { return piece(p.Weights) }}
	return r.readAll(ctx)
}

// Result reads what the method of a range has found besides its weights, such as their covariance (ps.ResultState).
// The words are the halves of float64s. It waits as Range does.
func (c *Client) Result(ctx context.Context, id param.RangeID) ([]float32, error) {
	r := rangeReader{client: c, id: id, result: true}
	return r.collect(ctx)
}

// Resumption reads what a trainer needs from a range to join the running job (ps.ResumptionState). It waits as Range
// does.
func (c *Client) Resumption(ctx context.Context, id param.RangeID) ([]float32, error) {
	r := rangeReader{client: c, id: id, resumption: true}
	return r.collect(ctx)
}

// collect reads all pieces, and joins them.
func (r *rangeReader) collect(ctx context.Context) (words []float32, err error) {
	r.piece = func(p Piece) error {
		// dictionary.Grow is slices.Grow for large slices: it copies in steps, so that it does not hold up heartbeats.
		words = append(dictionary.Grow(words, len(p.Weights)), p.Weights...)
		return nil
	}
	err = r.readAll(ctx)
	return words, err
}

// aheadPieces is the number of pieces that Ranges may read ahead of its callback. A server sends pieces of 1 MiB, so
// they take up to 32 MiB.
const aheadPieces = 32

// Ranges is like Range for ranges 0 to n-1, in order. It calls piece on a separate goroutine, so that downloading
// overlaps with processing.
func (c *Client) Ranges(ctx context.Context, n param.RangeID, piece func([]float32) error) error {
	group, ctx := panics.WithContext(ctx)
	pieces := make(chan []float32, aheadPieces)
	group.Go(func() error {
		defer close(pieces)
		for id := range n {
			err := c.Range(ctx, id, func(some []float32) error {
				select {
				case pieces <- some:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	group.Go(func() error {
		for some := range pieces {
			if err := piece(some); err != nil {
				return err
			}
		}
		return nil
	})
	return group.Wait()
}

// Piece is a part of the weights of a range. Only Stored sets the other fields.
type Piece struct {
	Weights []float32 // the weights, column by column
	Offsets []uint32  // the offsets of these columns in the range
	Lo      param.Key // the first key of the range
	Width   int       // the number of keys in a column
}

// Stored is like Range, but reads only the columns within keys for which the range stores values (ps.Range.Stored).
func (c *Client) Stored(ctx context.Context, id param.RangeID, keys param.Span, piece func(Piece) error) error {
	r := rangeReader{client: c, id: id, stored: keys, piece: piece}
	return r.readAll(ctx)
}

// readAll retries until the read is complete, fails for good, or ctx ends.
func (r *rangeReader) readAll(ctx context.Context) error {
	var last error
	pauses := newReroutePauses()
	for {
		err := r.attempt(ctx)
		switch {
		case err == nil || r.failed:
			return err
		case last != nil && errors.Is(err, context.DeadlineExceeded): // the previous error is more informative
			err = last
		// Only an unreachable server, or one that does not have the range now, is worth another attempt.
		case !param.IsUnavailable(err):
			return err
		}
		last = err
		if !clock.Sleep(ctx, pauses.NextBackOff()) {
			return param.Errorf(param.KindOf(err), "%w (%w)", err, context.Cause(ctx))
		}
	}
}

// rangeReader reads the weights of one range, and resumes after a failure.
type rangeReader struct {
	client *Client
	id     param.RangeID     // the range to read
	piece  func(Piece) error // gets the weights, in key order

	// At most one of these says what to read. Without any, it is all weights.
	offsets    []uint32   // some columns
	result     bool       // the result of the range's method (Client.Result)
	resumption bool       // what a new trainer needs (Client.Resumption)
	stored     param.Span // the stored columns among these keys

	// These record the progress over all attempts.
	delivered int    // the number of weights that piece has got
	next      int64  // with stored, the offset after the last one that piece has got
	version   uint64 // the version of the delivered weights, which the rest must have too
	failed    bool   // piece returned an error, which is not retried
}

// attempt reads the range once, from its current server. The server always starts from the beginning, so attempt skips
// what earlier attempts have delivered.
func (r *rangeReader) attempt(ctx context.Context) error {
	// The address is looked up for each attempt, since the coordinator reroutes the client when a range moves.
	address := r.client.server(r.id)
	conn, err := r.client.config.Dial(address)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx) // ends the stream also when piece fails
	defer cancel()
	stream, err := parleyv1.NewParametersClient(conn).Read(ctx,
		&parleyv1.ReadRequest{
			Job:        string(r.client.job),
			Range:      uint32(r.id),
			Offsets:    r.offsets,
			Result:     r.result,
			Resumption: r.resumption,
			Lo:         uint64(r.stored.Lo),
			Hi:         uint64(r.stored.Hi),
		})
	switch {
	case errors.Is(err, io.EOF) && ctx.Err() != nil: // it ended before the request was on its way
		return rpc.FromError(status.FromContextError(ctx.Err()).Err())
	case errors.Is(err, io.EOF):
		return param.Errorf(param.Retryable, "read range %d from %s: the stream closed before the request was sent",
			r.id, address)
	case err != nil:
		return rpc.FromError(err)
	}
	skip := r.delivered
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read range %d from %s: %w", r.id, address, rpc.FromError(err))
		}
		if r.delivered > 0 && m.GetVersion() != r.version {
			return param.Errorf(param.Stale, "range %d advanced from version %d to %d while it was read", r.id,
				r.version, m.GetVersion())
		}
		r.version = m.GetVersion()
		p := Piece{
			Weights: buffer.View[float32](m.GetWeights()),
			Offsets: m.GetOffsets(),
			Lo:      param.Key(m.GetLo()),
			Width:   int(m.GetWidth()),
		}
		// A read of stored columns resumes by offset, and any other by the number of weights. Hi is 0 unless the read
		// is of stored columns.
		if r.stored.Hi == 0 {
			n := min(skip, len(p.Weights))
			skip = skip - n
			p.Weights = p.Weights[n:]
		} else if err := r.skipStored(&p); err != nil {
			return err
		}
		if err := r.piece(p); err != nil {
			r.failed = true
			return err
		}
		r.delivered += len(p.Weights)
	}
}

// skipStored removes from a piece the columns that an earlier attempt has already delivered.
func (r *rangeReader) skipStored(p *Piece) error {
	if p.Width < 1 || len(p.Weights) != len(p.Offsets)*p.Width {
		return param.Errorf(param.Invalid, "range %d: %d weights for %d columns of width %d", r.id, len(p.Weights),
			len(p.Offsets), p.Width)
	}
	for len(p.Offsets) > 0 && int64(p.Offsets[0]) < r.next {
		p.Offsets, p.Weights = p.Offsets[1:], p.Weights[p.Width:]
	}
	if n := len(p.Offsets); n > 0 {
		r.next = int64(p.Offsets[n-1]) + 1
	}
	return nil
}
