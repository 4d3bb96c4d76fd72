// Package protocol says which programs may call each other in a cluster: those of one build. It also has the time
// limits on which nodes and clients must agree.
package protocol

import (
	"fmt"
	"time"

	"parley/internal/job"
	"parley/internal/param"
)

// Release is Parley's version. The scripts that make packages, images and wheels read it from this line.
const Release = "0.8.0"

// Version numbers the messages between nodes and clients. It keeps the builds between two releases apart, so raise it
// for a change that an earlier one of those would misunderstand. Release 0.7.0 accepts nodes of versions up to 4.
const Version = 6

// Header is the gRPC metadata in which each call has the Encode of its caller's build.
const Header = "parley-build"

// OrphanAge is how long nodes keep working on their jobs without a coordinator. A restart takes seconds, so a
// coordinator that is gone for longer is assumed to have abandoned them. Coordinators rely on this limit, and commands
// wait equally long for a Raft group to regain its quorum.
const OrphanAge = 2 * time.Minute

// MaxSilence is how long a session may be without a message while its node exchanges data with other nodes. Heartbeats
// and their acknowledgements can be stuck for many seconds on a saturated link.
const MaxSilence = time.Minute

// Build has all that the nodes and clients of a cluster must have in common. The zero value stands for the releases up
// to 0.7.0, whose calls have no Header.
type Build struct {
	Release  string // such as 0.8.0
	Protocol uint32 // Version
	// Rules is the version of the training rules. It rises with each change to the hash of a model, so builds that
	// train differently are unequal even if they claim the same release.
	Rules uint32
}

// Own is the build of this program. It is a variable only so that the test of an upgrade can change it without
// compiling the command again.
var Own = Build{Release: Release, Protocol: Version, Rules: job.RunRules}

// Check returns a param.Invalid error unless a node and the node or client that calls it have the same build.
func Check(node, caller Build) error {
	if node == caller {
		return nil
	}
	inFull := node.Release == caller.Release
	return param.Errorf(param.Invalid, "the node runs Parley %s, but its caller runs Parley %s: "+
		"install the same release on all nodes and clients of the cluster", node.describe(inFull), caller.describe(inFull))
}

func (b Build) describe(inFull bool) string {
	switch {
	case b.Release == "":
		return "0.7.0 or earlier"
	case inFull:
		return fmt.Sprintf("%s (protocol %d, training rules %d)", b.Release, b.Protocol, b.Rules)
	}
	return b.Release
}

// Encode returns the value of Header. All releases must keep its form, to be able to name each other.
func (b Build) Encode() string { return fmt.Sprintf("%s %d %d", b.Release, b.Protocol, b.Rules) }

// Decode is the inverse of Encode. It leaves out what it cannot read, and a caller cannot make it return a long text.
func Decode(text string) (b Build) {
	_, _ = fmt.Sscanf(text, "%40s %d %d", &b.Release, &b.Protocol, &b.Rules) // Check refuses an incomplete build
	return b
}
