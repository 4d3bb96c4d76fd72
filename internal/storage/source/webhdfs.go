package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// webHDFS reads webhdfs:// URLs through the REST API of HDFS.
type webHDFS struct {
	restClient
	user string
}

func newWebHDFS(getenv func(string) string, transport http.RoundTripper) *webHDFS {
	return &webHDFS{restClient{newHTTPClient(transport)}, hadoopUser(getenv)}
}

// url is that of an operation on a path.
func (w *webHDFS) url(at location, path, operation string, more url.Values) string {
	query := url.Values{"op": {operation}, "user.name": {w.user}}
	maps.Copy(query, more)
	return "http://" + withPort(at.bucket, "9870") + "/webhdfs/v1/" + escaped(path) + "?" + query.Encode()
}

// fileStatus is what a namenode says of a file or directory.
type fileStatus struct {
	PathSuffix               string
	Type                     string
	Length, ModificationTime int64
	FileID                   int64 `json:"fileId"`
}

func (s fileStatus) node() hdfsNode {
	return hdfsNode{name: s.PathSuffix, folder: s.Type == "DIRECTORY", size: s.Length, tag: hdfsTag(s.ModificationTime, s.FileID), modified: time.UnixMilli(s.ModificationTime)}
}

func (w *webHDFS) get(ctx context.Context, at location, tag string, from, to int64) (*rangeResponse, error) {
	resp, failed := w.open(ctx, at, from, to)
	// Stat after opening: if the file is still the listed version, so is the opened one.
	var is struct{ FileStatus fileStatus }
	err := w.read(ctx, at, w.url(at, at.key, "GETFILESTATUS", nil), &is)
	node := is.FileStatus.node()
	if err == nil && node.folder {
		err = isFolder(at)
	}
	if err == nil && failed != nil && tag != "" && node.tag != tag {
		err = retagged(at.name, "version "+tag, "version "+node.tag)
	}
	if err = cmp.Or(err, failed); err != nil {
		if failed == nil {
			resp.Body.Close()
		}
		return nil, w.explain(at, err)
	}
	return node.answer(resp.Body, from, to), nil
}

// open asks the namenode for the bytes [from, to), and then the datanode that it names.
func (w *webHDFS) open(ctx context.Context, at location, from, to int64) (*http.Response, error) {
	query := url.Values{"offset": {fmt.Sprint(from)}, "length": {fmt.Sprint(to - from)}}
	for {
		asked := w.url(at, at.key, "OPEN", query)
		resp, err := w.restClient.get(ctx, at, asked)
		var r *statusError
		if !errors.As(err, &r) || r.status != http.StatusTemporaryRedirect {
			return resp, err
		}
		there, err := url.Parse(asked)
		if err == nil {
			there, err = there.Parse(r.header.Get("Location"))
		}
		if err != nil {
			return nil, param.Errorf(param.Corrupt, "%s: the namenode returned a malformed datanode URL: check that it supports WebHDFS", at.name)
		}
		// A namenode keeps redirecting to a dead datanode for some minutes, so after a failure ask it once for another
		// one.
		resp, err = w.restClient.get(ctx, at, there.String())
		var later *transientError
		if !errors.As(err, &later) || query.Has("excludedatanodes") {
			return resp, err
		}
		query.Set("excludedatanodes", there.Hostname())
	}
}

func (w *webHDFS) pages(at location, prefix string, deep bool) listPager {
	return hdfsPages(prefix, deep, func(ctx context.Context, folder, after string) (nodes []hdfsNode, more bool, err error) {
		var page struct {
			DirectoryListing struct {
				PartialListing struct {
					FileStatuses struct{ FileStatus []fileStatus }
				}
				RemainingEntries int
			}
		}
		if err := w.read(ctx, at, w.url(at, folder, "LISTSTATUS_BATCH", url.Values{"startAfter": {after}}), &page); err != nil {
			return nil, false, w.explain(at, err)
		}
		nodes = buffer.Map(page.DirectoryListing.PartialListing.FileStatuses.FileStatus, fileStatus.node)
		return nodes, page.DirectoryListing.RemainingEntries > 0, nil
	})
}

// explain turns a statusError into an error that says what to do.
func (w *webHDFS) explain(at location, err error) error {
	var r *statusError
	if !errors.As(err, &r) {
		return err
	}
	var said struct {
		RemoteException struct{ Exception, Message string }
	}
	if json.Unmarshal(r.body, &said) != nil && r.status != http.StatusUnauthorized {
		return param.Errorf(param.Invalid, "%s: the server returned %d, and is not a namenode: give the WebHDFS port, which is 9870 unless dfs.namenode.http-address sets another", at.name, r.status)
	}
	e := said.RemoteException
	if r.status == http.StatusUnauthorized {
		e.Exception = "Unauthorized"
	}
	message, _, _ := strings.Cut(e.Message, "\n")
	return explainHDFS(at, w.user, e.Exception, message)
}
