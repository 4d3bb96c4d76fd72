package node

import (
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/gossip"
	parleyv1 "parley/proto/parley/v1"
)

// The token roles in methodRoles.
const (
	admin  = string(pki.Admin)
	submit = string(pki.Submit)
	read   = string(pki.Read)
)

// methodRoles lists the node and token roles that may call each method in a cluster with TLS. The coordinator also
// checks that only admins change the jobs of others.
var methodRoles = map[string][]string{
	parleyv1.Cluster_Describe_FullMethodName: {Coordinator, Server, Trainer, admin, submit, read},
	parleyv1.Cluster_Echo_FullMethodName:     {Coordinator, Server, Trainer},
	gatherMethod:                             {admin, submit, read},

	parleyv1.Jobs_Status_FullMethodName:  {Coordinator, Server, Trainer, admin, submit, read}, // nodes deliver results
	parleyv1.Jobs_Watch_FullMethodName:   {Coordinator, Server, Trainer, admin, submit, read},
	parleyv1.Jobs_Submit_FullMethodName:  {admin, submit},
	parleyv1.Jobs_Stop_FullMethodName:    {admin, submit},
	parleyv1.Jobs_Scale_FullMethodName:   {admin, submit},
	parleyv1.Jobs_Remove_FullMethodName:  {admin, submit},
	parleyv1.Jobs_Copying_FullMethodName: {admin, submit},
	parleyv1.Jobs_Backup_FullMethodName:  {admin, Coordinator}, // a coordinator may need to catch up

	// Nodes relay for clients. upload.Authorize confines a token to its own uploads.
	parleyv1.Uploads_Survey_FullMethodName:    {Coordinator, Server, Trainer, admin, submit},
	parleyv1.Uploads_Read_FullMethodName:      {Coordinator, Server, Trainer, admin, submit},
	parleyv1.Uploads_Put_FullMethodName:       {Coordinator, Server, Trainer, admin, submit},
	parleyv1.Uploads_Discard_FullMethodName:   {Coordinator, Server, admin, submit},
	parleyv1.Jobs_UploadsInUse_FullMethodName: {Trainer},

	parleyv1.Council_Step_FullMethodName:         {Coordinator},
	parleyv1.Council_Copy_FullMethodName:         {Coordinator},
	parleyv1.Council_Keep_FullMethodName:         {Coordinator},
	parleyv1.Council_Coordinators_FullMethodName: {admin, submit, read},
	parleyv1.Council_Dismiss_FullMethodName:      {admin},

	parleyv1.Models_Fetch_FullMethodName: {Coordinator, Server, Trainer, admin, submit}, // mayFetch restricts trainers

	parleyv1.Ranks_Attend_FullMethodName:          {Trainer},
	parleyv1.Control_Session_FullMethodName:       {Coordinator, Server, Trainer},
	parleyv1.Control_GetDictionary_FullMethodName: {Trainer},
	parleyv1.Parameters_Read_FullMethodName:       {Coordinator, Server, Trainer}, // the coordinator's node writes models
	parleyv1.Handover_Adopt_FullMethodName:        {Server},
	parleyv1.Handover_WriteBlock_FullMethodName:   {Coordinator},
	parleyv1.Rows_Get_FullMethodName:              {Trainer},
	parleyv1.Rows_GetPart_FullMethodName:          {Coordinator, Server}, // whichever writes the model
	rpc.ExchangeMethod:                            {Trainer, Server},     // servers update replicas
}

// guard returns the Authorizer that checks each call against methodRoles. It is nil if everybody may do everything.
func (n *Node) guard() rpc.Authorizer {
	if n.ownerOnly {
		return guardOwner
	}
	if n.config.Keys == nil {
		return nil
	}
	return func(ctx context.Context, method string) (context.Context, error) {
		caller, err := n.config.Keys.Caller(ctx, rpc.PeerOf(ctx))
		if err == nil && caller.Node {
			caller, err = n.onBehalf(ctx, caller)
		}
		if err != nil {
			return ctx, err
		}
		if !caller.May(methodRoles[method]...) {
			n.config.Logger.Warn("denied an unauthorized call", "method", method, "caller", caller.Name, "roles", caller.Roles)
			return ctx, param.Errorf(param.Denied, "permission denied for %s: this requires the role %s, and the caller has %s",
				caller.Name, strings.Join(methodRoles[method], " or "), strings.Join(caller.Roles, ", "))
		}
		return pki.With(ctx, caller), nil
	}
}

// serviceRoles lists, for each service, the roles that may serve it. A client requires one of them in the server's
// certificate, because gossip metadata is unverified, and a trainer's key must not suffice to impersonate the
// coordinator.
var serviceRoles = map[string][]string{
	parleyv1.Jobs_ServiceDesc.ServiceName:       {Coordinator},
	parleyv1.Control_ServiceDesc.ServiceName:    {Coordinator},
	parleyv1.Ranks_ServiceDesc.ServiceName:      {Coordinator},
	parleyv1.Council_ServiceDesc.ServiceName:    {Coordinator},
	parleyv1.Models_ServiceDesc.ServiceName:     {Coordinator, Server},
	parleyv1.Parameters_ServiceDesc.ServiceName: {Server},
	parleyv1.Handover_ServiceDesc.ServiceName:   {Server},
	parleyv1.Rows_ServiceDesc.ServiceName:       {Trainer},
	path.Dir(rpc.ExchangeMethod)[1:]:            {Server},
	metricsService:                              Roles,
	parleyv1.Cluster_ServiceDesc.ServiceName:    Roles,
	parleyv1.Uploads_ServiceDesc.ServiceName:    Roles,
}

// Secure is the network of a cluster with TLS, for its nodes and for those who have tokens.
func Secure(i *pki.Identity) rpc.TCP {
	return rpc.TCP{Security: i, Callee: func(server net.Conn, method string) error {
		has, wants := pki.RolesOf(server), serviceRoles[path.Dir(method)[1:]]
		if slices.ContainsFunc(wants, func(r string) bool { return slices.Contains(has, r) }) {
			return nil
		}
		return param.Errorf(param.Denied, "the certificate of the node at %s lacks the required role %s", server.RemoteAddr(), strings.Join(wants, " or "))
	}}
}

// tokenKey is the gRPC metadata key under which a node forwards the token of an HTTP client.
const tokenKey = "parley-token"

// onBehalf returns the holder of a forwarded token, or else the node itself.
func (n *Node) onBehalf(ctx context.Context, node *pki.Caller) (*pki.Caller, error) {
	if token := metadata.ValueFromIncomingContext(ctx, tokenKey); len(token) == 1 {
		return n.config.Keys.Holder(ctx, token[0])
	}
	return node, nil
}

// connectKeys connects the node's identity to gossip.
func (n *Node) connectKeys() {
	if n.config.Keys == nil {
		return
	}
	links := pki.Hooks{Logger: n.config.Logger}
	if g, ok := n.members.(*gossipMembership); ok {
		links.Peers, links.Changed = g.keyPeers, g.keysChanged
	}
	n.config.Keys.Connect(links)
}

func (g *gossipMembership) keyPeers() (peers []pki.Peer) {
	for _, m := range g.cluster.Members() {
		if m.Name != string(g.node.name) {
			peers = append(peers, pki.Peer{Address: m.Bind, Version: m.Keys, Keeps: m.Keeps})
		}
	}
	return peers
}

// keysChanged installs the gossip keys and announces the keyring's version.
func (g *gossipMembership) keysChanged() {
	k := g.node.config.Keys
	if err := g.cluster.SetKeys(k.GossipKeys()); err != nil {
		g.node.config.Logger.Error("cannot install the new gossip encryption keys", "error", err)
	}
	if err := g.updateMeta(func(m *gossip.Meta) { m.Keys = k.Version() }); err != nil && !errors.Is(err, gossip.ErrNotRunning) {
		g.node.config.Logger.Warn("cannot announce the changed credentials: other nodes may receive them late", "error", err)
	}
}
