package pki

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// writeCounter counts what is written to a connection at a time.
type writeCounter struct {
	net.Conn
	writes atomic.Int64
}

func (c *writeCounter) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

// pair returns the two ends of an encrypted connection, and what counts the writes of the first.
func pair(t testing.TB) (from, to *secureConn, below *writeCounter) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialled, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	arrived, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialled.Close(); arrived.Close() })
	below = &writeCounter{Conn: dialled}
	client := tls.Client(newBatchingConn(below), &tls.Config{DynamicRecordSizingDisabled: true, InsecureSkipVerify: true})
	server := tls.Server(newBatchingConn(arrived), &tls.Config{DynamicRecordSizingDisabled: true, Certificates: []tls.Certificate{selfSigned(t)}})
	greeted := make(chan error, 1)
	go func() { greeted <- server.Handshake() }()
	if err := errors.Join(client.Handshake(), <-greeted); err != nil {
		t.Fatal(err)
	}
	return newSecureConn(client), newSecureConn(server), below
}

func selfSigned(t testing.TB) tls.Certificate {
	t.Helper()
	key, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// TestFewWrites: a message takes a system call for many records, not for each.
func TestFewWrites(t *testing.T) {
	t.Parallel()
	from, to, below := pair(t)
	message := make([]byte, 1<<20)
	before := below.writes.Load()
	go func() { _, _ = from.Write(message) }()
	if _, err := io.ReadFull(to, message); err != nil {
		t.Fatal(err)
	}
	if n, most := below.writes.Load()-before, int64(len(message)/batchBytes+1); n > most {
		t.Errorf("%d writes for a megabyte, want at most %d", n, most)
	}
}

// TestCloseAtOnce: a connection ends at once although its peer does not read.
func TestCloseAtOnce(t *testing.T) {
	t.Parallel()
	from, _, _ := pair(t)
	_ = from.SetWriteDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := from.Write(make([]byte, 64<<20)); !errors.Is(err, os.ErrDeadlineExceeded) { // more than the system keeps
		t.Fatalf("the peer does not read, and Write returns %v", err)
	}
	began := time.Now()
	if err := from.Close(); err != nil || time.Since(began) >= 5*time.Second { // how long crypto/tls would wait
		t.Errorf("Close returns %v after %v", err, time.Since(began))
	}
}

// BenchmarkConn sends messages one way.
func BenchmarkConn(b *testing.B) {
	for _, size := range []int{1 << 10, 1 << 14, 1 << 20} {
		b.Run(fmt.Sprintf("%dKB", size>>10), func(b *testing.B) {
			from, to, _ := pair(b)
			go func() { _, _ = io.Copy(io.Discard, struct{ io.Reader }{to}) }()
			message := make([]byte, size)
			b.SetBytes(int64(size))
			for b.Loop() {
				if _, err := from.Write(message); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
