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

// This file has both ends of the benchmark's baseline, the phase "copy": a client process writes plain bytes to the
// server processes. Pulls and pushes are compared with that, since it is what the machine's network stack allows.

// copyBytes is the size of one write in the baseline transfer, which is that of a dense push.
const copyBytes = 1 << 20

// measureBaseline writes blocks of zeros to all servers in turn. That is the throughput of a simple
// program over TCP, or over crypto/tls if the benchmark's requests are encrypted.
func (d *benchClient) measureBaseline(duration time.Duration) (x measurement, err error) {
	var conns []halfCloser
	for _, a := range d.setup.Servers {
		c, err := dialCopy(d.ctx, a.Copy, d.setup.Keys != "")
		if err != nil {
			return x, err
		}
		defer c.Close()
		conns = append(conns, c.(halfCloser))
	}
	message := make([]byte, copyBytes)
	began := time.Now()
	for i := 0; time.Since(began) < duration && d.ctx.Err() == nil; i++ {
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

// dialCopy connects to a server's listener for the baseline transfer.
func dialCopy(ctx context.Context, address string, secure bool) (net.Conn, error) {
	if !secure {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	// The certificate is not verified: the server is one of the benchmark's own processes, and is sent only zeros.
	d := tls.Dialer{Config: &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true}}
	return d.DialContext(ctx, "tcp", address)
}

// listenCopy listens for the baseline transfer. If the process has a certificate, it does so with TLS.
func listenCopy(transport rpc.TCP) (net.Listener, error) {
	if identity, secure := transport.Security.(*pki.Identity); secure {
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

// sink reads a connection to its end, and replies with the number of bytes.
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
