package node

import (
	"path/filepath"
	"slices"
	"strings"

	"parley/coordinator/coordserver"
	"parley/internal/param"
	"parley/internal/storage/permit"
	"parley/node/rafthost"
)

// permitOf returns what jobs may touch on a node.
func permitOf(c *Config) (*permit.Policy, error) {
	if c.Exec && c.DataRoots != nil {
		return nil, param.Errorf(param.Invalid, "--data-roots and --allow-exec are mutually exclusive: commands run by jobs can read everything that this user can")
	}
	reads, err := absolute("--data-roots", c.DataRoots)
	if err != nil {
		return nil, err
	}
	writes, err := absolute("--outputs", c.Outputs)
	if err != nil {
		return nil, err
	}
	p := &permit.Policy{Reads: reads, Writes: writes}
	if c.Keys != nil {
		// The coordinator's directory has the jobs, and the passwords in the addresses of their data.
		p.Never = append([]string{"/proc"}, c.Secrets...)
		for _, dir := range append(rafthost.JobDirs(CoordinatorDir), CoordinatorDir+coordserver.BrokenSuffix, KeysDir, CouncilDir, UploadsDir) {
			p.Never = append(p.Never, filepath.Join(c.DataDir, dir))
		}
	}
	return p, nil
}

// absolute makes the local paths of a flag absolute. nil stays nil.
func absolute(flag string, places []string) ([]string, error) {
	places = slices.Clone(places)
	for i, place := range places {
		if strings.Contains(place, "://") {
			continue
		}
		var err error
		if places[i], err = filepath.Abs(place); place == "" || err != nil {
			return nil, param.Errorf(param.Invalid, "%s: %q is neither a directory nor a URL", flag, place)
		}
	}
	return places, nil
}

// outputs returns the locations to which jobs submitted by HTTP may write.
func (n *Node) outputs() []string {
	if n.permit.Writes != nil {
		return n.permit.Writes
	}
	dir, err := filepath.Abs(n.config.DataDir)
	if err != nil {
		return nil // no location is allowed
	}
	return []string{filepath.Join(dir, "outputs")}
}
