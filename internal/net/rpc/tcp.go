package rpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"parley/internal/net/protocol"
	"parley/internal/net/wire"
)

// init replaces gRPC's default buffer pool, which is the only one that its protobuf codec uses. gRPC's own pool zeroes
// a 1 MiB buffer for each message above 32 KiB, which slows down the exchange of rows between trainers.
func init() { experimental.SetDefaultBufferPool(&wire.Buffers) }

// TCP is the Network of separate processes: gRPC over TCP. The zero value is ready, and
// sends plain text (see CheckBind).
type TCP struct {
	// Security, if set, lets nobody but members of the cluster connect, and encrypts all
	// that is sent. A pki.Identity does.
	Security Security
	// Callee, if set, verifies the server before each call. An error prevents the call.
	Callee func(server net.Conn, method string) error
	// Tunnel, if set, opens the connections of a client in place of TCP.
	Tunnel func(ctx context.Context, addr string) (net.Conn, error)
	// Hearing, if set, watches the connections for Data.
	Hearing *Hearing
}

// Security authenticates and encrypts new connections.
type Security interface {
	// Client secures an outgoing connection, within ctx.
	Client(ctx context.Context, conn net.Conn) (net.Conn, error)
	// Server secures an incoming connection, whose deadline the caller sets. It returns nil if it has served the
	// connection itself.
	Server(conn net.Conn) (net.Conn, error)
}

const (
	// dataWindow is the static flow-control window for Data. gRPC's own estimate of bandwidth × delay starts at 64 KB
	// and settles too low on loopback. This one fills 10 Gbit/s at a round trip of 13 ms. It takes no memory in advance,
	// but is what each stream can make a receiver hold that has stopped reading.
	dataWindow = 16 << 20
	// controlWindow is the flow-control window for Control. It holds a few hundred control messages.
	controlWindow = 1 << 20
	// dataBuffer is the size of a client's read and write buffers for Data. One system call then does the work of four
	// with gRPC's default of 32 KB. Larger ones save no measurable time, and a trainer has some for each server.
	dataBuffer    = 128 << 10
	controlBuffer = 32 << 10
	// serverBuffer is the size of a server's write buffer. It is small because each connection with pending output
	// takes a whole buffer, even for a few bytes: a coordinator that has fallen behind on 1,000 heartbeats needs 1,000
	// at once.
	serverBuffer = 64 << 10

	// A client pings an idle connection after pingAfter, gRPC's minimum. Heartbeats detect failures sooner; this only
	// closes connections to vanished machines eventually.
	pingAfter = 10 * time.Second
	// exchangePingTimeout takes the place of pingTimeouts for pulls and pushes. It is long, because a ping may wait
	// behind them on a saturated link, where sending them again would make matters worse.
	exchangePingTimeout = 50 * time.Second
)

// pingTimeouts has, by Class, how long a ping may be unanswered. gRPC also closes a connection whose data the peer's
// kernel has not acknowledged for that long, which happens to a healthy one on a saturated link.
var pingTimeouts = [...]time.Duration{Control: 10 * time.Second, Data: 20 * time.Second, Session: protocol.MaxSilence}

// Listen takes a TCP address.
func (t TCP) Listen(addr string) (Listener, error) {
	lis, err := net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("listen on %s: %w: stop the process that uses it or choose another address", addr, ErrInUse)
	}
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return &tcpListener{lis: lis, network: t, close: sync.OnceValue(lis.Close)}, nil
}

// Dial returns a connection that dials at the first call and whenever the last
// one broke. addr is "host:port"; names are looked up at every attempt.
func (t TCP) Dial(addr string, class Class) (Conn, error) {
	cc, err := t.newClient(addr, class, withPings(pingTimeouts[class]))
	if err != nil {
		return nil, err
	}
	c := &tcpConn{ClientConn: cc, network: t, addr: addr}
	c.life, c.end = context.WithCancel(context.Background())
	return &errorMappingConn{Conn: c}, nil
}

// newClient returns a gRPC client, which connects at its first call.
func (t TCP) newClient(addr string, class Class, pings grpc.DialOption) (*grpc.ClientConn, error) {
	options := append(t.dialOptions(class), t.nameOptions(addr)...)
	cc, err := grpc.NewClient("passthrough:///"+addr, append(options, pings)...)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	return cc, nil
}

// withPings makes a client close a connection that has open calls, if a ping is unanswered for the timeout.
func withPings(timeout time.Duration) grpc.DialOption {
	return grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingAfter, Timeout: timeout})
}

func (t TCP) dialOptions(class Class) []grpc.DialOption {
	window, buffer := int32(controlWindow), controlBuffer
	if class == Data {
		window, buffer = dataWindow, dataBuffer
	}
	return []grpc.DialOption{
		grpc.WithTransportCredentials(connRecordingCredentials{insecure.NewCredentials()}), // connect does the TLS handshake
		grpc.WithPerRPCCredentials(serverCheck(t.Callee)),
		grpc.WithPerRPCCredentials(buildHeader{}),
		grpc.WithNoProxy(), // peers are addressed directly, whatever the environment says
		grpc.WithDisableServiceConfig(),
		grpc.WithIdleTimeout(0),
		grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window),
		grpc.WithReadBufferSize(buffer), grpc.WithWriteBufferSize(buffer),
		experimental.WithBufferPool(&wire.Buffers), // gRPC's pool zeroes its buffers
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessage), grpc.MaxCallSendMsgSize(MaxMessage)),
		grpc.WithConnectParams(connectParams),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return t.connect(ctx, addr, class) }),
	}
}

// connect dials addr and, with Security, performs the TLS handshake. Each step is limited to connectTimeout, since gRPC
// would otherwise wait up to 20 s for an unreachable host.
func (t TCP) connect(ctx context.Context, addr string, class Class) (net.Conn, error) {
	conn, err := t.openSocket(ctx, addr)
	if err != nil {
		return nil, err
	}
	if class == Data {
		limitUnsent(conn)
		t.Hearing.add(addr, conn)
	}
	if t.Security == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	secured, err := t.Security.Client(ctx, conn)
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

type tcpListener struct {
	lis     net.Listener
	network TCP
	close   func() error // closes lis, once
}

func (l *tcpListener) Addr() string { return l.lis.Addr().String() }

func (l *tcpListener) Close() error { return l.close() }

// engine makes a grpc.Server. Connections of all classes arrive at the same
// port, so it has the windows of Data and the timeout of Session. Its buffers are small, since a coordinator has a
// connection for each node of its cluster.
func (l *tcpListener) engine(in interceptors) serverEngine {
	builds := &buildGuard{log: in.log}
	return &tcpEngine{lis: l.lis, Server: grpc.NewServer(
		grpc.Creds(serverCredentials{insecure.NewCredentials(), l.network.Security}),
		grpc.ChainUnaryInterceptor(in.unary, builds.unary),
		grpc.ChainStreamInterceptor(in.stream, builds.stream, l.network.interceptExchange),
		grpc.StaticStreamWindowSize(dataWindow), grpc.StaticConnWindowSize(dataWindow),
		grpc.ReadBufferSize(controlBuffer), grpc.WriteBufferSize(serverBuffer),
		experimental.BufferPool(&wire.Buffers), grpc.ForceServerCodecV2(bufferedCodec),
		grpc.MaxRecvMsgSize(MaxMessage), grpc.MaxSendMsgSize(MaxMessage),
		grpc.WaitForHandlers(true),
		grpc.ConnectionTimeout(connectTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: pingAfter / 2, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 2 * pingAfter, Timeout: pingTimeouts[Session]}),
	)}
}

// tcpEngine serves calls over TCP.
type tcpEngine struct {
	*grpc.Server
	lis net.Listener
}

func (e *tcpEngine) serve() error {
	err := e.Serve(e.lis)
	if errors.Is(err, grpc.ErrServerStopped) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

func (e *tcpEngine) stop() { e.GracefulStop() }

func (e *tcpEngine) kill() { e.Stop() }

// IsLoopback reports whether addr ("host:port" or "host") is reachable only from this machine: 127.0.0.0/8, ::1 or
// localhost. It returns false for an empty host, which means all interfaces, and for other names, which it does not
// resolve.
func IsLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		host = strings.Trim(addr, "[]")
	}
	if strings.EqualFold(strings.TrimSuffix(host, "."), "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// CheckBind rejects a non-loopback address, unless insecure is set because the user has accepted the risk.
func CheckBind(addr string, insecure bool) error {
	if insecure || IsLoopback(addr) {
		return nil
	}
	return fmt.Errorf("listening on %s would open this node to the network without encryption or authentication: "+
		"whoever can reach it could read and change models, run jobs and read the files that jobs can read. "+
		"Bind to 127.0.0.1, or pass --insecure if everyone on that network may do all of this", addr)
}
