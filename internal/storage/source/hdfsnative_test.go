package source

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/colinmarc/hdfs/v2"
	"google.golang.org/protobuf/encoding/prototext"
)

func TestDatanodesByHostname(t *testing.T) {
	for value, want := range map[string]bool{"true": true, "false": false, "": false} {
		h := nativeHDFS{conf: map[string]string{"dfs.client.use.datanode.hostname": value}}
		if got := h.options(location{bucket: "namenode"}).UseDatanodeHostname; got != want {
			t.Errorf("%q: %v", value, got)
		}
	}
}

// hdfsInfo is a file as the client describes it.
type hdfsInfo struct {
	fs.FileInfo
	status *hdfs.FileStatus
}

func (hdfsInfo) IsDir() bool { return false }
func (i hdfsInfo) Sys() any  { return i.status }

func TestErasureCodedAndEncryptedFiles(t *testing.T) {
	for text, want := range map[string]string{"length: 1": "", "ecPolicy { id: 1 }": "is an erasure-coded file", "fileEncryptionInfo {}": "is in an encryption zone"} {
		info := hdfsInfo{status: new(hdfs.FileStatus)}
		if err := (prototext.UnmarshalOptions{AllowPartial: true}).Unmarshal([]byte(text), info.status); err != nil {
			t.Fatal(err)
		}
		if err := checkReadable(location{name: "hdfs://a/b"}, info); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
