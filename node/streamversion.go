package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// fetchVersion sends a published model of a stream job, with its report. These are only in the job's output, so if
// this node cannot read that, it asks the others that may have published there.
func (r *modelRelay) fetchVersion(q *parleyv1.FetchRequest, id, number string, stream parleyv1.Models_FetchServer) error {
	n, ctx := r.node, stream.Context()
	v, err := n.findVersion(ctx, id, number)
	if err != nil {
		return err
	}
	files, unreadable := v.files(ctx)
	if unreadable == nil {
		return v.send(files, stream)
	}
	for _, m := range v.members {
		publishes := slices.Contains(m.GetRoles(), Server) || slices.Contains(m.GetRoles(), Coordinator)
		if q.GetFrom() != "" || m.GetBind() == n.address || !publishes {
			continue
		}
		begun, err := r.forward(m.GetBind(), q.GetJob(), stream)
		if begun {
			return err
		}
	}
	return param.Errorf(param.Invalid, "no node can read version %s of job %s: the output must be reachable from a server or "+
		"coordinator, and keeps only the last run.publish.keep versions: node %s: %w", number, id, n.name, unreadable)
}

// publishedVersion is the directory of one version in the output of a stream job.
type publishedVersion struct {
	artifact.StreamVersion
	node    *Node
	dir     string
	store   checkpoint.Store
	members []*parleyv1.MemberStatus
}

// findVersion asks the coordinator where a version is, so that no caller chooses what is read.
func (n *Node) findVersion(ctx context.Context, id, number string) (*publishedVersion, error) {
	cl, err := client.Connect(ctx, n.config.Network, n.address)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	reply, err := cl.Status(ctx, id)
	if err != nil {
		return nil, err
	}
	status := jobOfStatus(reply.GetJobs()[0])
	version, err := status.Version(number)
	if err != nil {
		return nil, err
	}
	j, err := job.Decode(status.Spec)
	if err != nil {
		return nil, err
	}
	dir := artifact.VersionPath(j.Output, version.Version)
	return &publishedVersion{StreamVersion: version, node: n, dir: dir, members: reply.GetMembers()}, nil
}

// files returns the names of the version's files, model.json last.
func (v *publishedVersion) files(ctx context.Context) (names []string, err error) {
	v.store, err = v.node.remote.Checkpoints(v.dir)
	if err != nil {
		return nil, err
	}
	var model struct{ Files map[string]any }
	var report struct{ Stream artifact.Stream }
	for name, into := range map[string]any{artifact.ModelFile: &model, artifact.ReportFile: &report} {
		err := v.read(ctx, name, func(f io.Reader) error { return json.NewDecoder(f).Decode(into) })
		if err != nil {
			return nil, err
		}
	}
	if !report.Stream.Began.Equal(v.Began) || report.Stream.PublishedRows != v.Rows {
		return nil, fmt.Errorf("%s now holds another model", v.dir)
	}
	return append(slices.Sorted(maps.Keys(model.Files)), artifact.ReportFile, artifact.ModelFile), nil
}

// read opens a file if it is within the node's --outputs.
func (v *publishedVersion) read(ctx context.Context, name string, use func(io.Reader) error) error {
	err := v.node.permit.Write(v.dir + "/" + name)
	if err != nil {
		return err
	}
	f, err := v.store.Open(ctx, name)
	if err != nil {
		return err
	}
	return errors.Join(use(f), f.Close())
}

func (v *publishedVersion) send(files []string, stream parleyv1.Models_FetchServer) error {
	for _, name := range files {
		err := v.read(stream.Context(), name, func(f io.Reader) error {
			for {
				piece, err := io.ReadAll(io.LimitReader(f, 1<<20))
				if err == nil {
					err = stream.Send(&parleyv1.FetchReply{Name: name, Data: piece})
				}
				if err != nil || len(piece) == 0 {
					return err
				}
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
