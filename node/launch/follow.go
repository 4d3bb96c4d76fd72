package launch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"parley/internal/net/dial"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/node"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// dialTimeout bounds one attempt to reach another member.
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
	f.first = withPorts(r.Host, r.ports(s.Ports))[0]
	defer f.close()
	f.addHosts(r.Host)
	if secret.Text != "" && r.step != "" { // otherwise rank 0's addresses come with the secret
		f.addHosts(slurmAddress(ctx, r.Host))
	}
	err = await(ctx, s.Within, p.Warn, func() error {
		switch err := f.join(ctx); {
		case err == nil:
			return nil
		case param.KindOf(err) == param.Invalid:
			return fmt.Errorf("%v: %w", r, err)
		default:
			clock.Sleep(ctx, retryInterval)
			return fmt.Errorf("%v did not reach rank 0 at %s: %w", r, f.first, err)
		}
	})
	if err != nil {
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
		return end, unreachable("%v has lost rank 0 at %s: start all ranks again to continue from the last checkpoint",
			r, f.first)
	}
	return Ending{int(reply.GetExitCode()), reply.GetError()}, nil
}

// follower holds what a rank has set up so far in its attempts to join rank 0.
type follower struct {
	rank     Rank
	secret   Secret
	process  Process
	settings Settings

	hosts    []string // where rank 0 may be
	first    string   // the address of rank 0; a guess until there is a member
	text     string   // the secret from which ca is derived
	ca       *pki.Authority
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
		if f.conn, err = f.member.network.Dial(f.first, rpc.Control); err != nil {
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
	if err := f.readSecret(ctx); err != nil {
		return err
	}
	admin, err := f.ca.Admin(ctx)
	if err != nil {
		return err
	}
	first, err := f.locate(ctx, node.Secure(admin))
	if err != nil {
		return err
	}
	f.first = first
	if f.member, err = newMember(ctx, f.process, f.settings, f.ca, place{name: f.rank.name(), first: first}); err != nil {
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

// readSecret derives the CA, and learns the addresses that rank 0 has written beside the secret.
func (f *follower) readSecret(ctx context.Context) error {
	text, addresses, err := f.secret.read(f.rank)
	// In a range of ports, whatever listens may be another launch.
	if errors.Is(err, fs.ErrNotExist) && f.answered.IsZero() && len(f.rank.ports(f.settings.Ports)) == 1 {
		if conn, err := dial.System.Connect(ctx, f.first, dialTimeout); err == nil {
			conn.Close()
			f.answered = time.Now()
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		kind := param.Retryable
		if !f.answered.IsZero() && time.Since(f.answered) > min(sharingDelay, f.settings.Within/2) {
			kind = param.Invalid
		}
		return param.Errorf(kind, "it has no secret, because it does not see the one that rank 0 writes into %s: "+
			"if rank 0 runs, use an output that all ranks share, or %s", f.secret.Dir, secretAdvice)
	}
	f.addHosts(addresses...)
	if err == nil && text != f.text {
		f.text = text
		f.ca, err = pki.Derive(text, f.rank.cluster())
	}
	return err
}
