package source

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strings"
	"time"

	"github.com/colinmarc/hdfs/v2"
	"github.com/colinmarc/hdfs/v2/hadoopconf"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// nativeHDFS reads hdfs:// URLs through the native HDFS protocol.
type nativeHDFS struct {
	user     string
	conf     hadoopconf.HadoopConf // names the namenodes of a cluster
	patience time.Duration
}

func newNativeHDFS(getenv func(string) string, patience time.Duration) (*nativeHDFS, error) {
	h := &nativeHDFS{user: hadoopUser(getenv), patience: patience}
	if folder := getenv("HADOOP_CONF_DIR"); folder != "" {
		_, err := os.Stat(folder) // hadoopconf silently ignores a missing directory
		if err == nil {
			h.conf, err = hadoopconf.Load(folder)
		}
		if err != nil {
			return nil, param.Errorf(param.Invalid, "HADOOP_CONF_DIR: %w: correct it, or unset it", err)
		}
	}
	return h, nil
}

// hdfsSession is a connection to a namenode for one request, and those to datanodes that follow
// from it. Its context ends all of them.
type hdfsSession struct {
	*hdfs.Client
	end context.CancelCauseFunc
}

// namenodes resolves the host or nameservice of a URL.
func (h *nativeHDFS) namenodes(at location) []string {
	if all := h.conf.NamenodesForNameservice(at.bucket); len(all) > 0 {
		return all
	}
	return []string{withPort(at.bucket, "8020")}
}

func (h *nativeHDFS) options(at location) hdfs.ClientOptions {
	byName := strings.EqualFold(strings.TrimSpace(h.conf["dfs.client.use.datanode.hostname"]), "true")
	return hdfs.ClientOptions{Addresses: h.namenodes(at), User: h.user, UseDatanodeHostname: byName}
}

func (h *nativeHDFS) session(ctx context.Context, at location) (*hdfsSession, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: h.patience}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &idleTimeoutConn{c, h.patience, context.AfterFunc(ctx, func() { c.Close() })}, nil
	}
	options := h.options(at)
	options.NamenodeDialFunc, options.DatanodeDialFunc = dial, dial
	c, err := hdfs.NewClient(options)
	if err != nil {
		cancel(nil)
		return nil, h.explain(at, err)
	}
	return &hdfsSession{c, cancel}, nil
}

// Close ends all connections.
func (s *hdfsSession) Close() error {
	s.end(errClosed)
	return s.Client.Close()
}

// idleTimeoutConn is a connection that fails if nothing arrives for a while.
type idleTimeoutConn struct {
	net.Conn
	patience time.Duration
	unbind   func() bool
}

func (c *idleTimeoutConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.patience)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c *idleTimeoutConn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(c.patience)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

func (c *idleTimeoutConn) Close() error {
	c.unbind()
	return c.Conn.Close()
}

type hdfsBody struct {
	io.Reader
	*hdfsSession
}

func (h *nativeHDFS) get(ctx context.Context, at location, _ string, from, to int64) (*rangeResponse, error) {
	s, err := h.session(ctx, at)
	if err != nil {
		return nil, err
	}
	a, err := h.open(s, at, from, to)
	if err != nil {
		s.Close() // err says more
		return nil, h.explain(at, err)
	}
	return a, nil
}

func (h *nativeHDFS) open(s *hdfsSession, at location, from, to int64) (*rangeResponse, error) {
	info, err := s.Stat("/" + at.key)
	if err != nil {
		return nil, err
	}
	if err := checkReadable(at, info); err != nil {
		return nil, err
	}
	f, err := s.Open("/" + at.key)
	if err != nil {
		return nil, err
	}
	body := bufio.NewReader(f)
	if from < f.Stat().Size() {
		if _, err := f.Seek(from, io.SeekStart); err != nil {
			return nil, err
		}
		if _, err := body.Peek(1); err != nil { // finds the blocks of the file
			return nil, err
		}
	}
	// Stat after opening: if the file is still the listed version, so are the opened blocks.
	is, err := s.Stat("/" + at.key)
	if err != nil {
		return nil, err
	}
	node := nodeOf(is)
	return node.answer(&hdfsBody{io.LimitReader(body, to-from), s}, from, to), nil
}

// checkReadable rejects directories, and files whose blocks do not hold their bytes as they are. It comes before
// opening a file: the client refuses an erasure-coded one with an error that names no remedy, and for an encrypted one
// it would call a key server that Parley has no settings for.
func checkReadable(at location, info os.FileInfo) error {
	const remedy = "which hdfs:// cannot read: give it as webhdfs://NAMENODE:9870/PATH"
	switch status := info.Sys().(*hdfs.FileStatus); {
	case info.IsDir():
		return isFolder(at)
	case status.GetEcPolicy() != nil:
		return param.Errorf(param.Invalid, "%s: is an erasure-coded file, %s", at.name, remedy)
	case status.GetFileEncryptionInfo() != nil:
		return param.Errorf(param.Invalid, "%s: is in an encryption zone, %s", at.name, remedy)
	}
	return nil
}

func nodeOf(info os.FileInfo) hdfsNode {
	id := info.Sys().(*hdfs.FileStatus).GetFileId()
	return hdfsNode{name: info.Name(), folder: info.IsDir(), size: info.Size(), tag: hdfsTag(info.ModTime().UnixMilli(), int64(id)), modified: info.ModTime()}
}

func (h *nativeHDFS) pages(at location, prefix string, deep bool) listPager {
	return hdfsPages(prefix, deep, func(ctx context.Context, folder, _ string) (nodes []hdfsNode, more bool, err error) {
		s, err := h.session(ctx, at)
		if err != nil {
			return nil, false, err
		}
		defer s.Close()
		f, err := s.Open("/" + folder)
		if err != nil {
			return nil, false, h.explain(at, err)
		}
		if !f.Stat().IsDir() {
			return nil, false, nil
		}
		all, err := f.Readdir(0)
		if err != nil {
			return nil, false, h.explain(at, err)
		}
		return buffer.Map(all, nodeOf), false, nil
	})
}

// explain turns an error of the client into one that is transient or final, and says what to do.
func (h *nativeHDFS) explain(at location, err error) error {
	var remote hdfs.Error
	switch {
	case param.KindOf(err) != param.Unknown:
		return err
	case errors.Is(err, fs.ErrNotExist):
		return explainHDFS(at, h.user, "FileNotFoundException", "")
	case errors.Is(err, fs.ErrPermission):
		return explainHDFS(at, h.user, "AccessControlException", "permission denied")
	case errors.As(err, &remote):
		message, _, _ := strings.Cut(remote.Message(), "\n")
		return explainHDFS(at, h.user, remote.Exception()[strings.LastIndexByte(remote.Exception(), '.')+1:], message)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		err = fmt.Errorf("the namenode closed the connection (its port for hdfs:// is 8020 unless fs.defaultFS sets another): %w", err)
	}
	return classifyConnError(at.name, err)
}
