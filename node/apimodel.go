package node

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// FetchModel implements httpapi.ModelFetcher. It asks the coordinator, which relays from the node that keeps the model.
func (r *apiBackend) FetchModel(ctx context.Context, id string, write func(name string, size int64, piece []byte) error) error {
	keeper, err := r.keeperOf(ctx, id)
	if err != nil {
		return err
	}
	bind, _ := r.leader.Coordinator()
	conn, err := r.dial(bind, rpc.Data) // so that status calls do not queue behind the model
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(2*relayIdleTimeout, func() { cancel(param.Errorf(param.Retryable, "the model transfer from the coordinator has stalled")) })
	defer silence.Stop()
	stream, err := parleyv1.NewModelsClient(conn).Fetch(ctx, &parleyv1.FetchRequest{Job: id, From: keeper})
	for err == nil {
		var piece *parleyv1.FetchReply
		if piece, err = stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			silence.Stop()
			err = write(piece.GetName(), piece.GetSize(), piece.GetData())
			silence.Reset(2 * relayIdleTimeout)
		}
	}
	return cmp.Or(context.Cause(ctx), err)
}

// keeperOf returns the address of the node that has written the model of a job that is done, "" for the coordinator's.
func (r *apiBackend) keeperOf(ctx context.Context, id string) (keeper string, err error) {
	if strings.Contains(id, "/") { // a version of a stream, which the coordinator looks for
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, watchIdleTimeout)
	defer cancel()
	err = r.call(ctx, func(ctx context.Context, c parleyv1.JobsClient) error {
		stream, err := c.Watch(ctx, &parleyv1.WatchRequest{Job: id})
		for err == nil {
			var m *parleyv1.WatchReply
			if m, err = stream.Recv(); m.GetOutcome() != nil {
				keeper = m.GetOutcome().GetModel()
				break
			}
		}
		return err
	})
	return keeper, err
}
