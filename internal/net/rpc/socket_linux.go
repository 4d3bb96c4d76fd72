package rpc

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// socketArrivals returns the number of bytes that have arrived at a connection, whether they have been read or not, and
// when the last one did. It returns zeros for a closed connection.
func socketArrivals(conn net.Conn) (bytes uint64, last time.Time) {
	withSocket(conn, func(fd int) {
		if info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			bytes = info.Bytes_received
			last = time.Now().Add(-time.Duration(info.Last_data_recv) * time.Millisecond)
		}
	})
	return bytes, last
}

// maxUnsent bounds the bytes that wait in a socket to be sent, which otherwise reach 4 MB. It does not limit those in
// flight, and so not the throughput. The kernel goes on sending them when the process is suspended, and peers take that
// for a sign of life.
const maxUnsent = 512 << 10

// limitUnsent applies maxUnsent to a connection. If that fails, a suspended node is only noticed later.
func limitUnsent(conn net.Conn) {
	withSocket(conn, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) })
}
