package launch

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"time"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// dialTimeout bounds one attempt to reach rank 0.
	dialTimeout = 3 * time.Second
	// sharingDelay is how long a shared file system may take to show the secret that rank 0 has written.
	sharingDelay = 10 * time.Second
	// drainDelay is how long a rank that was told to stop keeps working. A scheduler usually signals all ranks at once,
	// and the job's final checkpoint is then written sooner if no work moves.
	drainDelay = 2 * time.Second
)

// Follow runs the member of a rank other than 0 until the command of rank 0 ends, and returns how it has ended.
// If ctx ends first, the member hands its work to the others, and Follow returns the error of ctx.
func Follow(ctx context.Context, r Rank, secret Secret, p Process, s Settings) (end Ending, err error) {
	if err := secret.check(); err != nil {
		return end, err
	}
	f := &follower{rank: r, secret: secret, process: p, settings: s}
	defer f.close()
	if err := retry(ctx, r, p, s.Within, func() error { return f.join(ctx) }); err != nil {
		return end, err
	}
	f.member.start()
	ended, hear := context.WithCancel(context.Background())
	var reply *parleyv1.AttendReply
	var broken error
	go func() {
		defer hear()
		reply, broken = f.stream.Recv()
	}()
	select {
	case <-ended.Done():
	case <-f.member.stopped:
		return end, fmt.Errorf("%v: %w", r, f.member.err)
	case <-ctx.Done():
		if clock.Sleep(ended, drainDelay) {
			f.member.Drain(ended)
		}
		if ended.Err() == nil || broken != nil {
			return end, ctx.Err()
		}
	}
	if broken != nil {
		return end, unreachable("%v has lost rank 0 at %s: start all ranks again to continue from the last checkpoint", r, r.first())
	}
	return Ending{int(reply.GetExitCode()), reply.GetError()}, nil
}

// follower holds what a rank has set up so far in its attempts to join rank 0.
type follower struct {
	rank     Rank
	secret   Secret
	process  Process
	settings Settings

	answered time.Time // when rank 0 first accepted a connection
	member   *member
	conn     rpc.Conn
	stream   parleyv1.Ranks_AttendClient
}

// join makes one attempt to be admitted by rank 0. An Invalid error is final.
func (f *follower) join(ctx context.Context) (err error) {
	if f.member == nil {
		if err := f.createMember(ctx); err != nil {
			return err
		}
	}
	if f.conn == nil {
		if f.conn, err = f.member.network.Dial(f.rank.first(), rpc.Control); err != nil {
			return err
		}
	}
	attending, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer time.AfterFunc(dialTimeout, cancel).Stop() // only the first message has a timeout
	request := &parleyv1.AttendRequest{Rank: uint32(f.rank.Number), Size: uint32(f.rank.Size), Node: string(f.member.Name())}
	if f.stream, err = parleyv1.NewRanksClient(f.conn).Attend(attending, request); err == nil {
		_, err = f.stream.Recv()
	}
	return err
}

// createMember creates the member, once rank 0 listens and has proved that it has the same secret.
func (f *follower) createMember(ctx context.Context) error {
	r := f.rank
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(dialing, "tcp", r.first())
	if err != nil {
		return err
	}
	defer conn.Close()
	if f.answered.IsZero() {
		f.answered = time.Now()
	}
	text, err := f.secret.read(r)
	if errors.Is(err, fs.ErrNotExist) && time.Since(f.answered) > min(sharingDelay, f.settings.Within/2) {
		return param.Errorf(param.Invalid, "it has no secret, because it does not see the one that rank 0 writes into %s: use an output that all ranks share, or %s", f.secret.Dir, secretAdvice)
	}
	if err != nil {
		return err
	}
	ca, err := pki.Derive(text, r.cluster())
	if err != nil {
		return err
	}
	admin, err := ca.Admin(ctx)
	if err != nil {
		return err
	}
	if _, err := admin.Client(dialing, conn); errors.As(err, new(x509.UnknownAuthorityError)) {
		return param.Errorf(param.Invalid, "the process at %s has another secret, or belongs to another job: %s, and each job its own MASTER_PORT", r.first(), secretAdvice)
	} else if err != nil {
		return err
	}
	at := place{name: r.name(), first: r.first()}
	if at.address, err = ownAddress(ctx, f.settings, r.Host); err != nil {
		return err
	}
	if f.member, err = newMember(ctx, f.process, f.settings, ca, at); err != nil {
		return err
	}
	if err := f.member.CheckSeeds(ctx); err != nil {
		return param.Errorf(param.Invalid, "%w", err)
	}
	return nil
}

func (f *follower) close() {
	if f.conn != nil {
		f.conn.Close()
	}
	if f.member != nil {
		f.member.close()
	}
}

// retry repeats a rank's attempt to reach rank 0 until it succeeds, its error is Invalid, or the time is over.
func retry(ctx context.Context, r Rank, p Process, within time.Duration, attempt func() error) error {
	for began, warned := time.Now(), false; ; {
		err := attempt()
		switch waited := time.Since(began); {
		case err == nil:
			return nil
		case param.KindOf(err) == param.Invalid:
			return fmt.Errorf("%v: %w", r, err)
		case waited >= within:
			return unreachable("%v did not reach rank 0 at %s within %v: %w", r, r.first(), within, err)
		case waited > patience && !warned:
			warned = true
			awaited := "rank 0 at " + r.first()
			if r.Number == 0 {
				awaited = "its name " + r.Host + " to resolve"
			}
			p.Warn(fmt.Sprintf("%v waits up to %v for %s: %v", r, within, awaited, err))
		}
		if !clock.Sleep(ctx, retryInterval) {
			return ctx.Err()
		}
	}
}
