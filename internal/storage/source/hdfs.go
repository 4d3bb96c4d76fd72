package source

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"parley/internal/param"
)

// This file has the code that hdfs:// and webhdfs:// share.

// hdfsNode is a file or a directory.
type hdfsNode struct {
	name     string // in its directory
	folder   bool
	size     int64
	tag      string
	modified time.Time
}

// hdfsTag identifies a version of a file: a new file may have the time of an old one.
func hdfsTag(modified, id int64) string { return fmt.Sprintf("%d-%d", modified, id) }

// answer builds the response for the bytes [from, to) of the file.
func (n *hdfsNode) answer(body io.ReadCloser, from, to int64) *rangeResponse {
	a := &rangeResponse{body: body, first: from, last: min(to, n.size) - 1, total: n.size, tag: n.tag}
	if a.last < a.first {
		a.first, a.last = -1, -1
	}
	return a
}

// hadoopUser returns the user name for Hadoop's simple authentication.
func hadoopUser(getenv func(string) string) string {
	return cmp.Or(getenv("HADOOP_USER_NAME"), getenv("USER"), getenv("LOGNAME"), getenv("USERNAME"), "nobody")
}

// withPort returns the address with a port, if it has none.
func withPort(address, port string) string {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return net.JoinHostPort(strings.Trim(address, "[]"), port)
	}
	return address
}

// hdfsPages walks a directory tree. list returns the page of a directory's entries that follows after, and whether
// there are more.
func hdfsPages(prefix string, deep bool, list func(ctx context.Context, folder, after string) ([]hdfsNode, bool, error)) listPager {
	folders, after := []string{prefix[:strings.LastIndexByte(prefix, '/')+1]}, ""
	return func(ctx context.Context) (found []listEntry, more bool, err error) {
		folder := folders[len(folders)-1]
		nodes, more, err := list(ctx, strings.TrimSuffix(folder, "/"), after)
		if err != nil && !isMissing(err) { // a directory that is not there has no files
			return nil, true, err
		}
		if more && len(nodes) > 0 {
			after = nodes[len(nodes)-1].name
		} else {
			folders, after = folders[:len(folders)-1], ""
		}
		var below []string
		for _, n := range nodes {
			switch key := folder + n.name; {
			case !strings.HasPrefix(key, prefix):
			case !n.folder:
				found = append(found, listEntry{key: key, size: n.size, tag: n.tag, modified: n.modified})
			case deep:
				below = append(below, key+"/")
			default:
				found = append(found, listEntry{key: key + "/"})
			}
		}
		// If this directory has more pages, it must stay on top of the stack.
		if after != "" {
			folders = append(append(folders[:len(folders)-1], below...), folder)
		} else {
			folders = append(folders, below...)
		}
		return found, len(folders) > 0, nil
	}
}

func isFolder(at location) error {
	return missing("%s: is a directory: to read everything under it, end the URL with /", at.name)
}

// explainHDFS turns a Hadoop exception, given by its unqualified name, into an error that says what to do.
func explainHDFS(at location, user, exception, message string) error {
	switch exception {
	case "FileNotFoundException":
		return missing("%s: there is no such file: correct the URL", at.name)
	case "AccessControlException", "SecurityException":
		return param.Errorf(param.Invalid, "%s: HDFS denies access to the user %s (%.300s): set HADOOP_USER_NAME to a user with read permission; clusters that require Kerberos are not supported", at.name, user, message)
	case "Unauthorized":
		return param.Errorf(param.Invalid, "%s: the namenode requires Kerberos authentication, which is not supported: copy the files to a supported store", at.name)
	case "StandbyException":
		return &transientError{busy: true, err: param.Errorf(param.Retryable, "the namenode %s is on standby: give the active one", at.bucket)}
	case "SafeModeException", "RetriableException", "BlockMissingException":
		return &transientError{busy: exception != "BlockMissingException", err: param.Errorf(param.Retryable, "HDFS returned %s: %.300s", exception, message)}
	}
	return param.Errorf(param.Invalid, "%s: HDFS rejected the request (%s): %.300s", at.name, exception, message)
}
