package launch

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Attach hands this process's standard input, output and error to the ServeHost that listens on a socket. It returns
// when that is done with them.
func Attach(socket string) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, _, err = conn.WriteMsgUnix([]byte{0}, unix.UnixRights(0, 1, 2), nil); err == nil {
		_, err = io.Copy(io.Discard, conn)
	}
	return err
}

// linger listens for Attach, and returns the script that runs it. The socket is in a directory that only this user can
// enter. Several are tried, because the path of a socket must be short, and some file systems have no sockets.
func (h *hostServer) linger(m *member) (script string, err error) {
	var listener *net.UnixListener
	for _, create := range m.dirs {
		var dir string
		if dir, err = create(); err == nil {
			listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(dir, "link")})
		}
		if err == nil {
			break
		}
	}
	program, unknown := os.Executable()
	if err := cmp.Or(err, unknown); err != nil {
		return "", err
	}
	h.lingers.Store(true)
	go func() {
		for conn, err := listener.AcceptUnix(); err == nil; conn, err = listener.AcceptUnix() {
			go h.adopt(conn)
		}
	}()
	return fmt.Sprintf("exec %s %s %s\n", quote(program), HostCommand, quote(listener.Addr().String())), nil
}

// adopt makes a link of the files that Attach sends, and keeps that process waiting while ssh may need it.
func (h *hostServer) adopt(conn *net.UnixConn) {
	defer conn.Close()
	files, err := receiveFiles(conn, 3)
	if err != nil {
		return // the command sees Attach exit
	}
	input, output := os.NewFile(uintptr(files[0]), "input"), os.NewFile(uintptr(files[1]), "output")
	defer input.Close()
	defer unix.Close(files[2])
	h.serve(input, output, files[2])
}

func receiveFiles(conn *net.UnixConn, count int) ([]int, error) {
	control := make([]byte, unix.CmsgSpace(4*count))
	_, size, _, _, err := conn.ReadMsgUnix([]byte{0}, control)
	messages, _ := unix.ParseSocketControlMessage(control[:max(size, 0)])
	for _, message := range messages {
		if files, _ := unix.ParseUnixRights(&message); len(files) == count {
			return files, nil
		}
	}
	return nil, cmp.Or(err, errors.New("no files have come"))
}
