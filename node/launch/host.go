package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/sys/unix"

	"parley/internal/net/dial"
	"parley/internal/net/pki"
)

const (
	// hangupDelay is how long sshd may take to close all its pipes when it loses its connection.
	hangupDelay = 300 * time.Millisecond
	// killedTimeout is how long a host waits after the command was killed. The death of an ssh that uses a ControlMaster
	// looks the same, and a new one needs no login.
	killedTimeout = 2 * time.Second
	// finalCheckpointTimeout bounds the wait for a checkpoint after the command has vanished.
	finalCheckpointTimeout = 10 * time.Second
)

// These are variables so that tests can shorten them.
var (
	// outageTimeout is how long both ends of a link that has fallen silent wait for a new one.
	outageTimeout = 10 * time.Minute
	// closedTimeout is how long a host waits if its connection was closed while it worked. Either ssh alone was killed,
	// and the command is back in a moment, or both were, as when a container is removed.
	closedTimeout = 10 * time.Second
)

// These are the reasons for a host to end that are no failures.
var errDone, errAbandoned = errors.New("the command is done"), errors.New("the command has vanished")

// hostServer is a host's side of a launch.
type hostServer struct {
	process  Process
	life     context.Context
	end      context.CancelCauseFunc
	lingers  atomic.Bool          // the command can attach a new link
	link     atomic.Pointer[link] // an earlier one ends when its ping is not answered
	member   atomic.Pointer[member]
	starting sync.Mutex // held while member is replaced
}

// ServeHost runs a member for the command at the other end of the standard input and output, until that ends or stays
// away. If ctx ends first, the member hands its work to the others. The process must exit afterwards, since reads of
// its input cannot be interrupted.
func ServeHost(ctx context.Context, p Process) error {
	h := &hostServer{process: p}
	h.life, h.end = context.WithCancelCause(ctx)
	go h.serve(os.Stdin, os.Stdout, unix.Stderr)
	<-h.life.Done()
	h.starting.Lock()
	defer h.starting.Unlock()
	m := h.member.Load()
	if m == nil {
		return nil
	}
	defer m.close()
	switch cause := context.Cause(h.life); {
	case ctx.Err() != nil:
		m.Drain(context.WithoutCancel(ctx))
	case cause == errAbandoned:
		ctx, cancel := context.WithTimeout(ctx, finalCheckpointTimeout)
		defer cancel()
		m.Drain(ctx)
	case cause != errDone:
		return cause
	}
	return nil
}

// serve answers the requests of one link until that ends. It has the host end too, unless another link comes in time.
func (h *hostServer) serve(input io.Reader, output io.WriteCloser, stderr int) {
	fmt.Fprintln(output, marker+"ready")
	l := newLink(yamux.Server, input, output, h.lingers.Load())
	l.serve(func(r request, rest io.Reader, stream io.Writer) {
		// A login that the command has given up may still arrive, so a link counts only once the command has chosen it.
		if r.Action == lingerAction || r.Action == switchAction {
			h.link.Store(l)
			_ = unix.Dup2(stderr, unix.Stderr) // on error, messages are lost and the host ends later
		}
		h.handle(r, rest, stream)
	})
	if !h.lingers.Load() {
		h.end(errDone)
		return
	}
	time.AfterFunc(patienceAfter(l), func() {
		if h.link.Load() == l {
			h.end(errAbandoned)
		}
	})
}

// patienceAfter returns how long to wait for the command after a link has ended.
//
// The input ends both when the command is killed and when sshd gives up its connection. But ssh outlives the command,
// so only in the first case can the standard error still be written to.
func patienceAfter(l *link) time.Duration {
	time.Sleep(hangupDelay)
	unsteady, hungUp := l.state()
	if !hungUp {
		return outageTimeout
	}
	_, err := fmt.Fprintln(os.Stderr)
	switch {
	case err == nil:
		return killedTimeout
	case unsteady:
		return outageTimeout
	}
	return closedTimeout
}

func (h *hostServer) handle(r request, rest io.Reader, stream io.Writer) {
	var answer reply
	var err error
	switch m := h.member.Load(); {
	case r.Action == offerAction:
		answer.Addresses, err = ownAddresses(r.Settings, reachedAt())
	case r.Action == startAction:
		answer, err = h.start(r)
	case r.Action == endAction:
		defer h.end(errDone)
	case m == nil:
		err = errors.New("no node runs")
	case r.Action == reachAction:
		err = reach(context.Background(), m.network, r.Address)
	case r.Action == lingerAction:
		answer.Script, err = h.linger(m)
	case r.Action == tunnelAction:
		forward(rest, stream, m.Address())
		return
	}
	if err != nil {
		answer.Error = err.Error()
	}
	_ = json.NewEncoder(stream).Encode(answer) // if this fails, the link has ended
}

// reachedAt returns the IP address at which ssh has reached this host.
func reachedAt() string {
	fields := strings.Fields(os.Getenv("SSH_CONNECTION")) // the client's address and port, then the server's
	if len(fields) != 4 {
		return "127.0.0.1"
	}
	return fields[2]
}

// start starts a member, in place of an earlier one.
func (h *hostServer) start(r request) (reply, error) {
	h.starting.Lock()
	defer h.starting.Unlock()
	if earlier := h.member.Swap(nil); earlier != nil {
		earlier.close()
	}
	at := place{name: r.Name, address: r.Address, first: r.First}
	ca, err := pki.Derive(r.Secret, "")
	if err != nil {
		return reply{}, err
	}
	m, err := newMember(h.life, h.process, r.Settings, ca, at)
	if err != nil {
		return reply{}, err
	}
	m.start()
	h.member.Store(m)
	go func() {
		<-m.stopped
		if h.member.Load() == m {
			h.end(m.err)
		}
	}()
	return reply{Node: string(m.Name()), Address: m.Address()}, nil
}

// forward connects a stream to an address, until either closes.
func forward(from io.Reader, to io.Writer, address string) {
	conn, err := dial.System.Connect(context.Background(), address, dialTimeout)
	if err != nil {
		return
	}
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, from)
	}()
	_, _ = io.Copy(to, conn)
}
