package kudu

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v7"
	"google.golang.org/protobuf/encoding/protowire"

	"parley/datashard/connector/store"
	"parley/datashard/connector/store/protobuf"
	"parley/internal/param"
	"parley/internal/process/clock"
)

const (
	connectTimeout  = 30 * time.Second // for connecting to a server
	responseTimeout = time.Minute      // for the response to a call
	busyFor         = 30 * time.Second // how long a call is retried while the server is too busy

	// maxResponseBytes bounds a response. Servers send 50 MB at most unless they are set otherwise.
	maxResponseBytes = 256 << 20
)

// Call ids of messages that are no calls.
const (
	contextID   = -3
	negotiateID = -33
)

// conn is a connection to a master or a tablet server. Only one goroutine at a time may use it.
type conn struct {
	net.Conn
	server string // host and port
	r      *bufio.Reader
	id     int32
	fields protobuf.Fields // of the last response
	stop   func() bool
}

// credentials identify the user. Servers without Kerberos accept any name.
type credentials struct{ user, password string }

// dial connects to a server. The end of the context closes the connection.
func dial(ctx context.Context, server string, who credentials) (*conn, error) {
	dialer := net.Dialer{Timeout: connectTimeout}
	raw, err := dialer.DialContext(ctx, "tcp", server)
	if err != nil {
		return nil, param.Errorf(param.Invalid, "cannot connect to %s: correct the host and port, or start the server (%w)", server, store.CauseOf(err))
	}
	c := &conn{Conn: raw, server: server, r: bufio.NewReaderSize(raw, 64<<10)}
	c.stop = context.AfterFunc(ctx, func() { raw.Close() })
	if err := c.negotiate(who); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) close() {
	c.stop()
	c.Close()
}

// Numbers of the enums NegotiateStep and RpcFeatureFlag.
const (
	stepSuccess      = 0
	stepNegotiate    = 1
	stepInitiate     = 2
	applicationFlags = 1
)

// negotiate logs in.
func (c *conn) negotiate(who credentials) error {
	c.SetDeadline(time.Now().Add(connectTimeout))
	if _, err := c.Write([]byte("hrpc\x09\x00\x00")); err != nil {
		return c.lost(err)
	}
	sasl := protobuf.Message{}.Bytes(1, nil)
	answer, err := c.exchange(protobuf.Message{}.Uint(1, applicationFlags).Uint(2, stepNegotiate).Bytes(7, sasl))
	if err != nil {
		return err
	}
	mechanisms, err := answer.Messages(4)
	if err != nil {
		return c.lost(err)
	}
	plain := slices.ContainsFunc(mechanisms, func(m protobuf.Fields) bool { return string(m.Bytes(2)) == "PLAIN" })
	if !plain {
		return c.errLoginRejected("it does not accept authentication by user name")
	}
	answer, err = c.exchange(protobuf.Message{}.Uint(2, stepInitiate).Bytes(4, protobuf.Message{}.Text(2, "PLAIN")).Text(3, "\x00"+who.user+"\x00"+who.password))
	if err != nil {
		return err
	}
	if answer.Number(2) != stepSuccess {
		return c.errLoginRejected("it requires more than a user name and a password")
	}
	if err := c.send(protobuf.Message{}.Uint(3, wireID(contextID)), nil); err != nil {
		return c.lost(err)
	}
	return nil
}

// exchange sends a step of the negotiation, and returns the server's one.
func (c *conn) exchange(step protobuf.Message) (protobuf.Fields, error) {
	if err := c.send(protobuf.Message{}.Uint(3, wireID(negotiateID)), step); err != nil {
		return nil, c.lost(err)
	}
	answer, _, err := c.receive(nil)
	var refused *rpcError
	switch {
	case errors.As(err, &refused):
		return nil, c.errLoginRejected(refused.text)
	case err != nil:
		return nil, c.lost(err)
	}
	return answer.fields, nil
}

// wireID converts a call id to its varint value, in which a negative id is sign-extended to 64 bits.
func wireID(id int32) uint64 { return uint64(int64(id)) }

func (c *conn) errLoginRejected(why string) error {
	return param.Errorf(param.Invalid, "%s rejected the login: %s. Parley reads Kudu without Kerberos and encryption: start the servers with --rpc_authentication and --rpc_encryption set to optional or disabled", c.server, why)
}

// lost says why a server has not answered.
func (c *conn) lost(err error) error {
	var late net.Error
	if errors.Is(err, errNotKudu) {
		return param.Errorf(param.Invalid, "%s is not a Kudu server, whose default port is 7051", c.server)
	}
	if errors.As(err, &late) && late.Timeout() {
		return fmt.Errorf("%s timed out: check that it is a Kudu server, and that it is not overloaded", c.server)
	}
	return fmt.Errorf("the connection to %s was lost: %w", c.server, store.CauseOf(err))
}

// send sends a frame: its total length, then the header and the body, each prefixed by its own length.
func (c *conn) send(header, body protobuf.Message) error {
	frame := protowire.AppendBytes(protowire.AppendBytes(make([]byte, 4), header), body)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err := c.Write(frame)
	return err
}

// response is a message from a server.
type response struct {
	fields protobuf.Fields
	// sidecars are bytes after the message, to which it refers by numbers.
	sidecars [][]byte
}

// rpcError is a response that rejects a call before a service has seen it.
type rpcError struct {
	code uint64
	text string
}

func (e *rpcError) Error() string { return e.text }

const (
	tooBusy    = 4  // the values of rpcError.code: the server is overloaded
	unasked    = 5  // a feature that the server does not have
	fatalLogin = 15 // no rights to call the service
)

// errNotKudu says that a response is none of Kudu.
var errNotKudu = errors.New("not a Kudu response")

// receive reads a response into a buffer, which it returns, larger if need be. The response is part
// of it, and valid until the next one.
func (c *conn) receive(buffer []byte) (a response, _ []byte, err error) {
	var size [4]byte
	if _, err := io.ReadFull(c.r, size[:]); err != nil {
		return a, buffer, err
	}
	n := int(binary.BigEndian.Uint32(size[:]))
	if n > maxResponseBytes {
		return a, buffer, errNotKudu
	}
	if n > cap(buffer) {
		buffer = make([]byte, n)
	}
	frame := buffer[:n]
	if _, err := io.ReadFull(c.r, frame); err != nil {
		return a, buffer, err
	}
	text, k := protowire.ConsumeBytes(frame)
	if k < 0 {
		return a, buffer, errNotKudu
	}
	body, k := protowire.ConsumeBytes(frame[k:])
	if k < 0 {
		return a, buffer, errNotKudu
	}
	header, err := protobuf.Parse(nil, text)
	if err != nil {
		return a, buffer, err
	}
	message, sidecars, err := split(body, header)
	if err != nil {
		return a, buffer, err
	}
	if c.fields, err = protobuf.Parse(c.fields[:0], message); err != nil {
		return a, buffer, err
	}
	a = response{c.fields, sidecars}
	if header.Number(2) != 0 {
		return a, buffer, &rpcError{a.fields.Number(2), string(a.fields.Bytes(1))}
	}
	return a, buffer, nil
}

// split cuts the sidecars off, which lie after the message at the offsets that the header has.
func split(body []byte, header protobuf.Fields) (message []byte, sidecars [][]byte, err error) {
	message, end := body, len(body)
	for _, f := range slices.Backward(header) {
		if f.Field != 3 {
			continue
		}
		if f.Number > uint64(end) {
			return nil, nil, protobuf.ErrDamaged
		}
		message = body[:f.Number]
		sidecars = append(sidecars, body[f.Number:end])
		end = len(message)
	}
	slices.Reverse(sidecars)
	return message, sidecars, nil
}

// rpcMethod is a call that a server knows.
type rpcMethod struct {
	service, name string
	feature       uint64 // that the server must have, or 0
}

// serviceError is the response of a service that rejects a call. What code means depends on the
// service.
type serviceError struct {
	server string
	code   uint64
	text   string
}

func (e *serviceError) Error() string { return fmt.Sprintf("%s: %s", e.server, e.text) }

// call calls a method, again and again while the server is too busy.
func (c *conn) call(ctx context.Context, m rpcMethod, request protobuf.Message, buffer []byte) (response, []byte, error) {
	pauses := backoff.ExponentialBackOff{InitialInterval: 50 * time.Millisecond, Multiplier: 2}
	for end := time.Now().Add(busyFor); ; {
		a, larger, err := c.once(m, request, buffer)
		buffer = larger
		var refused *rpcError
		if err == nil {
			return a, buffer, c.refusal(a.fields)
		}
		if !errors.As(err, &refused) {
			if ctx.Err() != nil {
				return a, buffer, context.Cause(ctx)
			}
			return a, buffer, c.lost(err)
		}
		pause := pauses.NextBackOff()
		switch {
		case refused.code == fatalLogin:
			return a, buffer, param.Errorf(param.Invalid, "%s rejected %s: %s: give a user with read permission, as in kudu://USER@HOST", c.server, m.name, refused.text)
		case refused.code == unasked:
			return a, buffer, param.Errorf(param.Invalid, "%s rejected %s: %s: Kudu 1.12 or newer is needed", c.server, m.name, refused.text)
		case refused.code != tooBusy || time.Now().Add(pause).After(end):
			return a, buffer, fmt.Errorf("%s rejected %s: %s", c.server, m.name, refused.text)
		}
		if !clock.Sleep(ctx, pause) {
			return a, buffer, context.Cause(ctx)
		}
	}
}

func (c *conn) once(m rpcMethod, request protobuf.Message, buffer []byte) (response, []byte, error) {
	c.id++
	header := protobuf.Message{}.Uint(3, uint64(c.id)).Bytes(6, protobuf.Message{}.Text(1, m.service).Text(2, m.name)).Uint(10, uint64(responseTimeout/time.Millisecond))
	if m.feature > 0 {
		header = header.Uint(11, m.feature)
	}
	c.SetDeadline(time.Now().Add(responseTimeout + 5*time.Second)) // the server's own answer comes first
	if err := c.send(header, request); err != nil {
		return response{}, buffer, err
	}
	return c.receive(buffer)
}

// refusal returns the error in a response, or nil. Every Kudu service puts it in field 1.
func (c *conn) refusal(f protobuf.Fields) error {
	if f.Bytes(1) == nil {
		return nil
	}
	e, err := f.Message(1)
	if err != nil {
		return c.lost(err)
	}
	status, err := e.Message(2)
	if err != nil {
		return c.lost(err)
	}
	return &serviceError{c.server, e.Number(1), string(status.Bytes(2))}
}
