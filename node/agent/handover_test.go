package agent

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
)

// slowStream takes a second for each piece, and stalls after some.
type slowStream struct {
	adoptStream
	ctx    context.Context
	pieces int
}

func (s *slowStream) Send(*parleyv1.AdoptPiece) error {
	if s.pieces--; s.pieces < 0 {
		<-s.ctx.Done()
	}
	clock.Sleep(s.ctx, time.Second)
	return s.ctx.Err()
}

func (s *slowStream) CloseAndRecv() (*parleyv1.AdoptReply, error) { return nil, s.Send(nil) }

// A range may take minutes to move while its pieces get through. A transfer that stalls ends.
func TestHandoverLastsWhileItProgresses(t *testing.T) {
	for pieces, want := range map[int]error{1000: nil, 100: errStalled, 151: errStalled} {
		synctest.Test(t, func(t *testing.T) {
			watch := watchTransfer(t.Context())
			defer watch.stop()
			watch.adoptStream = &slowStream{ctx: watch.ctx, pieces: pieces}
			err := sendSections(watch, nil, make([]ps.Section, 150))
			if err == nil {
				_, err = watch.CloseAndRecv()
			}
			if !errors.Is(watch.explain(err), want) {
				t.Errorf("if %d pieces get through, the error is %v", pieces, err)
			}
		})
	}
}
