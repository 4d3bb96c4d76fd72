package rpc

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// socketSilence returns the time since data last arrived at a connection, whether it has been read or not. ok is false
// if none has. Merely accepting a connection is no sign of life, since the kernel does it for a suspended process too.
func socketSilence(conn net.Conn) (silence time.Duration, ok bool) {
	withSocket(conn, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && info.Data_segs_in > 0 {
			silence, ok = time.Duration(info.Last_data_recv)*time.Millisecond, true
		}
	})
	return silence, ok
}

// maxUnsent bounds the bytes that wait in a socket to be sent, which otherwise reach 4 MB. It does not limit those in
// flight, and so not the throughput. The kernel goes on sending them when the process is suspended, and peers take that
// for a sign of life.
const maxUnsent = 512 << 10

// limitUnsent applies maxUnsent to a connection. If that fails, a suspended node is only noticed later.
func limitUnsent(conn net.Conn) {
	withSocket(conn, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) })
}
