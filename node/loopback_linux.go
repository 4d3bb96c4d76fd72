package node

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"syscall"
)

// errNoSocket says that no process has the socket, usually because it has been closed.
var errNoSocket = errors.New("its socket is closed")

// The constants of sock_diag(7).
const (
	sockDiagByFamily = 20
	tcpListen        = 10
)

// socketID is struct inet_diag_sockid. Ports and addresses are in network order.
type socketID struct {
	LocalPort, RemotePort [2]byte
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                uint64
}

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header           syscall.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// diagReply is a netlink message with a struct inet_diag_msg.
type diagReply struct {
	Header        syscall.NlMsghdr
	Family, State uint8
	_             [2]byte
	ID            socketID
	_             [3]uint32
	UID, Inode    uint32
}

// socketOwner returns the user who owns the TCP socket with these addresses. With a zero remote, that is a listener.
// Unlike reading /proc/net/tcp, it takes no longer on a machine with many connections.
func socketOwner(local, remote netip.AddrPort) (uid int, err error) {
	const all = ^uint64(0)
	request := diagRequest{Family: syscall.AF_INET6, Protocol: syscall.IPPROTO_TCP, States: ^uint32(0), ID: socketID{Cookie: all}}
	request.Header = syscall.NlMsghdr{Len: uint32(binary.Size(request)), Type: sockDiagByFamily, Flags: syscall.NLM_F_REQUEST}
	if local.Addr().Is4() {
		request.Family = syscall.AF_INET
	}
	binary.BigEndian.PutUint16(request.ID.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(request.ID.RemotePort[:], remote.Port())
	copy(request.ID.Local[:], local.Addr().AsSlice())
	copy(request.ID.Remote[:], remote.Addr().AsSlice())
	reply, err := askKernel(request)
	if err != nil {
		return 0, err
	}
	// A socket that its process has closed has no inode, and seems to be root's. For a connection that is gone, the
	// kernel returns a listener on its port, if there is one.
	if reply.Header.Type != sockDiagByFamily || reply.Inode == 0 || remote.IsValid() && reply.State == tcpListen {
		return 0, errNoSocket
	}
	return int(reply.UID), nil
}

// askKernel sends a request. If there is no such socket, the reply has another type than the request.
func askKernel(request diagRequest) (reply diagReply, err error) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return reply, os.NewSyscallError("socket", err)
	}
	defer syscall.Close(fd)
	message, err := binary.Append(nil, binary.NativeEndian, request)
	if err != nil {
		return reply, err
	}
	if err := syscall.Sendto(fd, message, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return reply, os.NewSyscallError("sendto", err)
	}
	// The kernel has answered when Sendto returns. The attributes after the struct are cut off.
	answer := make([]byte, binary.Size(reply))
	if _, _, err := syscall.Recvfrom(fd, answer, syscall.MSG_DONTWAIT); err != nil {
		return reply, os.NewSyscallError("recvfrom", err)
	}
	_, err = binary.Decode(answer, binary.NativeEndian, &reply)
	return reply, err
}
