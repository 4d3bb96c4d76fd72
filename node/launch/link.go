package launch

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/yamux"
)

const (
	// Each side of a link gives it up if a ping takes pingTimeout. A ping waits behind at most streamWindow bytes of an
	// upload, which take that long on a link of 1 Mbit/s.
	pingInterval, pingTimeout = 500 * time.Millisecond, 18 * time.Second
	streamWindow              = 2 << 20
	// A link is unsteady after quietTime without a byte, and until it has worked again for recoveryTime. Connections
	// through it need that long to notice that they have broken, and to be made again.
	quietTime, recoveryTime = 3 * pingInterval, 15 * time.Second
)

// request is the line of JSON with which the command begins each stream of a link.
type request struct {
	Action action
	Settings
	Name, Secret string
	Address      string
	First        string // the address of the first member; empty for that member itself
}

// action is what a request asks of a host.
type action string

const (
	offerAction  action = "offer"  // reply with the host's IP addresses
	startAction  action = "start"  // start a member in place of an earlier one; the first listens on the IP Address
	reachAction  action = "reach"  // check that the member at Address answers
	lingerAction action = "linger" // outlast the link from now on, and reply with the script that attaches a new one
	switchAction action = "switch" // this link replaces the earlier ones
	tunnelAction action = "tunnel" // connect the rest of the stream to the member, without a reply
	endAction    action = "end"
)

// reply is a host's answer to a request.
type reply struct {
	Error         string
	Addresses     []string
	Node, Address string // of the member
	Script        string
}

// link is either end of the yamux session on the pipes of one ssh.
type link struct {
	*yamux.Session
	input io.Reader

	mu             sync.Mutex
	heard, resumed time.Time // when bytes last came, and when they last ended an outage
	hungUp         bool      // the input has ended
}

// newLink starts a session. side is yamux.Client or yamux.Server, and again says that it replaces a broken link.
func newLink(side func(io.ReadWriteCloser, *yamux.Config) (*yamux.Session, error),
	input io.Reader, output io.WriteCloser, again bool) *link {
	l := &link{input: input, heard: time.Now()}
	if again {
		l.resumed = l.heard
	}
	c := yamux.DefaultConfig()
	c.KeepAliveInterval, c.ConnectionWriteTimeout = pingInterval, pingTimeout
	c.MaxStreamWindowSize, c.LogOutput = streamWindow, io.Discard
	l.Session, _ = side(struct { // it fails only for an invalid configuration
		io.Reader
		io.WriteCloser
	}{l, output}, c)
	return l
}

// Read passes the input to the session, and records when it has come.
func (l *link) Read(p []byte) (int, error) {
	n, err := l.input.Read(p)
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.heard) > quietTime {
		l.resumed = time.Now()
	}
	l.heard, l.hungUp = time.Now(), err != nil
	return n, err
}

// state reports whether the link is or recently was silent, and whether its input has ended.
func (l *link) state() (unsteady, hungUp bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.heard) > quietTime || time.Since(l.resumed) < recoveryTime, l.hungUp
}

// send opens a stream with a request.
func (l *link) send(r request) (net.Conn, error) {
	stream, err := l.Open()
	if err != nil {
		return nil, err
	}
	return stream, json.NewEncoder(stream).Encode(r)
}

// call returns the reply to a request. An error is that of the link, while that of the host is in the reply.
func (l *link) call(ctx context.Context, r request) (answer reply, err error) {
	stream, err := l.send(r)
	if err != nil {
		return answer, err
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, func() { _ = stream.SetReadDeadline(time.Now()) })()
	err = json.NewDecoder(stream).Decode(&answer)
	return answer, err
}

// serve handles each stream in a goroutine of its own, until the link ends. rest is what follows the request.
func (l *link) serve(handle func(r request, rest io.Reader, stream io.Writer)) {
	for {
		stream, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer stream.Close()
			var r request
			rest := bufio.NewReader(stream)
			line, err := rest.ReadBytes('\n')
			if cmp.Or(err, json.Unmarshal(line, &r)) == nil {
				handle(r, rest, stream)
			}
		}()
	}
}
