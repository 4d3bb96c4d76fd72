package process

import (
	"math/rand/v2"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
)

// freeAddress hands out pairs of ports in turn, from a random start so that concurrent test runs rarely meet.
var (
	firstPortPair = rand.Int64N(portPairs)
	usedPortPairs atomic.Int64
)

const lowestPort, portPairs = 20000, 6000

// freeAddress returns a loopback address at which nothing listens, nor at the next port, which is used for gossip.
// It is below the ephemeral ports and is returned only once, so it stays free. A node that restarts at its
// old address needs one: a port that the system picked, or the next one, can be taken by any connection.
func freeAddress(t testing.TB) string {
	t.Helper()
	for range 100 {
		port := int(lowestPort + 2*((firstPortPair+usedPortPairs.Add(1))%portPairs))
		if canListen(port) && canListen(port+1) {
			return onLoopback(port)
		}
	}
	t.Fatal("no free port among a hundred")
	return ""
}

func onLoopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func canListen(port int) bool {
	l, err := net.Listen("tcp", onLoopback(port))
	return err == nil && l.Close() == nil
}
