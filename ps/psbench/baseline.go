package psbench

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"net"
	"sync"
	"time"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
)

// copyBytes is the size of one write in the baseline transfer.
const copyBytes = 1 << 20

// copy measures the baseline: it writes blocks of zeros to all servers in turn. That is the throughput of a simple
// program over TCP, or over crypto/tls if the benchmark's requests are encrypted.
func (d *benchClient) copy(long time.Duration) (x measurement, err error) {
	var conns []halfCloser
	for _, a := range d.setup.Servers {
		c, err := dialCopy(d.ctx, a.Copy, d.setup.Keys != "")
		if err != nil {
			return x, err
		}
		defer c.Close()
		conns = append(conns, c.(halfCloser))
	}
	message, began := make([]byte, copyBytes), time.Now()
	for i := 0; time.Since(began) < long && d.ctx.Err() == nil; i++ {
		if _, err := conns[i%len(conns)].Write(message); err != nil {
			return x, err
		}
	}
	for _, c := range conns {
		if err := c.CloseWrite(); err != nil {
			return x, err
		}
		var n uint64
		if err := binary.Read(c, binary.LittleEndian, &n); err != nil {
			return x, err
		}
		x.Bytes += float64(n)
	}
	x.Seconds = time.Since(began).Seconds()
	return x, nil
}

// halfCloser is a connection whose sending side can be closed separately.
type halfCloser interface {
	net.Conn
	CloseWrite() error
}

func dialCopy(ctx context.Context, address string, secure bool) (net.Conn, error) {
	if !secure {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	// The certificate is not verified: the server is one of the benchmark's own processes, and is sent only zeros.
	d := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}}
	return d.DialContext(ctx, "tcp", address)
}

// listenCopy listens for the baseline transfer. If the process has a certificate, it does so with TLS.
func listenCopy(over rpc.TCP) (net.Listener, error) {
	if identity, secure := over.Security.(*pki.Identity); secure {
		return tls.Listen("tcp", "127.0.0.1:0", identity.HTTPS())
	}
	return net.Listen("tcp", "127.0.0.1:0")
}

// serveSinks is the receiving side of the baseline transfer. It discards what each connection sends, and replies with
// the number of bytes.
func serveSinks(ctx context.Context, l net.Listener) {
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	var group sync.WaitGroup
	defer group.Wait()
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		group.Go(func() { sink(ctx, c) })
	}
}

func sink(ctx context.Context, c net.Conn) {
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	defer stop()
	defer c.Close()
	var n uint64
	for buf := make([]byte, copyBytes); ; {
		k, err := c.Read(buf)
		n += uint64(k)
		if err != nil {
			break
		}
	}
	_ = binary.Write(c, binary.LittleEndian, n)
}
