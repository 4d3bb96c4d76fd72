// Package upload moves files between a client and the trainers of a cluster that does not share the client's disk.
//
// An upload is an immutable file in the [Store] of two trainers, its holders. It contains either the files of one input
// of a job, or a piece of a scoring job's output. Every node runs the [Service]. A [Client] stores and reads uploads,
// on a node or in a command. A command's [Session] decides what must be uploaded, and records that in the job. No node
// keeps a catalog of the uploads: whoever needs one asks all trainers. See docs/adr/0047-uploads.md.
//
// The same service carries the [Checkpoints] of a job whose servers share no storage. A [Mirror] copies them to the
// command's machine, and a Session sends them back. See docs/adr/0060-checkpoints-on-nodes.md.
//
// checkpoints.go has the store of these checkpoints, replicate.go writes and repairs its copies, mirror.go fetches them
// for the command, and resume.go sends them back.
//
// All types but Session are safe for concurrent use.
package upload

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"github.com/zeebo/xxh3"

	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/storage/diskspace"
)

// DefaultLimit is the default of --max-uploads, in bytes.
const DefaultLimit = 20 << 30

// These are the names of the roles that a node can have.
const coordinator, server, trainer = "coordinator", "ps", "trainer"

const sharedStorage = "use shared storage that all nodes see, or a URL"

// validName matches NAMESPACE-HASH, the name of an input, and NAMESPACE-RUN.FILE, that of a result.
var validName = regexp.MustCompile(`^[0-9a-f]{32}-[0-9a-f]{32}(\.[0-9a-f]{32})?$`)

// NameInJob returns the name under which a job lists an upload: the full name of an input, or the NAMESPACE-RUN that
// all files of a result share.
func NameInJob(name string) (listed string, isResult bool) {
	listed, _, isResult = strings.Cut(name, ".")
	return listed, isResult
}

func digest(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

// sum returns the content hash in hexadecimal. It need not be cryptographic: each access token has its own namespace,
// so a forged collision could only replace the forger's own uploads.
func sum(h *xxh3.Hasher) string { return fmt.Sprintf("%x", h.Sum128().Bytes()) }

// namespace returns the prefix of the names of all uploads made with the caller's access token. by is nil in a cluster
// without authentication.
func namespace(by *pki.Caller) string {
	if by == nil {
		return digest("") + "-"
	}
	return digest(by.Name) + "-"
}

// Authorize returns an error unless the names are well-formed, and the caller is a node or has uploaded them.
func Authorize(by *pki.Caller, names ...string) error {
	for _, name := range names {
		if !validName.MatchString(name) {
			return param.Errorf(param.Invalid, "%.100q is not the name of an upload", name)
		}
		if by != nil && !by.Node && !strings.HasPrefix(name, namespace(by)) {
			return param.Errorf(param.Denied, "the upload %s does not belong to the token %s: submit the job with your own files",
				name, by.Name)
		}
	}
	return nil
}

// Size is a number of bytes, for messages.
type Size = diskspace.Size
