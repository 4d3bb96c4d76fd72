package node

import (
	"context"
	"maps"
	"path/filepath"
	"slices"

	"google.golang.org/grpc"

	"parley/coordinator/coordserver"
	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/node/upload"
	parleyv1 "parley/proto/parley/v1"
)

// jobServer is the coordinator's Jobs service. It adds to the answers what only the node knows: its
// Raft group, its --outputs and its keys.
type jobServer struct {
	*coordserver.Server
	node *Node
}

// Status adds the Raft group.
func (s jobServer) Status(ctx context.Context, r *parleyv1.StatusRequest) (*parleyv1.StatusReply, error) {
	reply, err := s.Server.Status(ctx, r)
	if h := s.node.raft; h != nil && err == nil {
		reply.Coordinators = h.Members()
		reply.CoordinatorsExpected = uint32(max(len(reply.Coordinators), s.node.config.Coordinators))
		for _, c := range reply.Coordinators {
			if c.GetAlive() {
				reply.CoordinatorsActive++
			}
		}
	}
	return reply, err
}

// Submit rejects a job with the uploads of another token. It warns of a detached job whose results this node may not
// write, or whose paths it does not see. That is no error, because each node has its own --outputs and mounts.
func (s jobServer) Submit(ctx context.Context, r *parleyv1.SubmitRequest) (*parleyv1.SubmitReply, error) {
	j, err := job.Decode(r.GetSpec())
	if err == nil {
		err = upload.Authorize(pki.CallerOf(ctx), j.Uploads.Names()...)
	}
	if err != nil {
		return nil, err
	}
	reply, err := s.Server.Submit(ctx, r)
	if err != nil || r.GetClaim().GetFile() == "" {
		return reply, err
	}
	if err := s.node.permit.Write(j.Output); err != nil {
		reply.Unwritable = "node " + string(s.node.name) + ": " + err.Error()
	}
	reply.Unseen = s.unseenPaths(j, r.GetClaim().GetFile())
	return reply, nil
}

// unseenPaths returns the inputs of a job that this node lacks, and its output if the client's claim file is not there.
func (s jobServer) unseenPaths(j *job.Job, claim string) []string {
	policy := s.node.permit.ForModels()
	paths := []string{j.Data.Train.Path.Full(), j.Model.Init.Full()}
	if j.StartingPoint.Use() != "" {
		paths = append(paths, j.Model.StartFrom.Full())
	}
	if j.Data.Test != nil {
		paths = append(paths, j.Data.Test.Path.Full())
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return j.Uploads.Has(path) || !policy.Missing(path) })
	if policy.Missing(filepath.Join(j.Output, claim)) {
		paths = append(paths, j.Output)
	}
	return paths
}

// Backup sends the credentials of the cluster before the jobs, if they are asked for.
func (s jobServer) Backup(r *parleyv1.BackupRequest, stream grpc.ServerStreamingServer[parleyv1.FetchReply]) error {
	if r.GetCredentials() {
		files, err := s.credentials(pki.CallerOf(stream.Context()))
		if err != nil {
			return err
		}
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if err := stream.Send(&parleyv1.FetchReply{Name: KeysDir + "/" + name, Data: files[name]}); err != nil {
				return err
			}
		}
	}
	return s.Server.Backup(r, stream)
}

// credentials returns the files of the directory of keys. Only the holder of an admin token gets them: a
// coordinator that has joined by a token may copy the jobs, but must not get the authority's key.
func (s jobServer) credentials(by *pki.Caller) (map[string][]byte, error) {
	k := s.node.config.Keys
	switch {
	case k == nil:
		return nil, param.Errorf(param.Invalid, "this cluster has no TLS and no tokens, so there are no credentials: omit --credentials")
	case by == nil || by.Node || !by.May(admin):
		return nil, param.Errorf(param.Denied, "only a token with the role admin may back up the credentials")
	case !k.Keeps():
		return nil, param.Errorf(param.Invalid, "the coordinator %s joined with a token and has no directory %s: copy that directory from the --data-dir of the first node", s.node.name, KeysDir)
	}
	s.node.config.Logger.Warn("copying the cluster's credentials to a backup", "by", by.Name)
	return k.Files()
}
