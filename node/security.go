package node

import (
	"context"
	"errors"
	"net"
	"path"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"parley/internal/param"
	"parley/internal/pki"
	"parley/internal/rpc"
	"parley/node/gossip"
	parleyv1 "parley/proto/parley/v1"
)

// Roles of those who have tokens, as they stand in methodRoles.
const (
	admin  = string(pki.Admin)
	submit = string(pki.Submit)
	read   = string(pki.Read)
)

// methodRoles says who may use each method in a cluster with TLS: nodes with some roles, and holders
// of some tokens. Who submits jobs may change those of others only as an admin; the coordinator
// looks at that.
var methodRoles = map[string][]string{
	parleyv1.Cluster_Describe_FullMethodName: {Coordinator, Server, Trainer, admin, submit, read},

	parleyv1.Jobs_Status_FullMethodName:  {Coordinator, Server, Trainer, admin, submit, read}, // nodes deliver results
	parleyv1.Jobs_Watch_FullMethodName:   {Coordinator, Server, Trainer, admin, submit, read},
	parleyv1.Jobs_Submit_FullMethodName:  {admin, submit},
	parleyv1.Jobs_Stop_FullMethodName:    {admin, submit},
	parleyv1.Jobs_Scale_FullMethodName:   {admin, submit},
	parleyv1.Jobs_Remove_FullMethodName:  {admin, submit},
	parleyv1.Jobs_Copying_FullMethodName: {admin, submit},
	parleyv1.Jobs_Backup_FullMethodName:  {admin, Coordinator}, // which may have missed much

	parleyv1.Council_Step_FullMethodName:         {Coordinator},
	parleyv1.Council_Copy_FullMethodName:         {Coordinator},
	parleyv1.Council_Keep_FullMethodName:         {Coordinator},
	parleyv1.Council_Coordinators_FullMethodName: {admin, submit, read},
	parleyv1.Council_Dismiss_FullMethodName:      {admin},

	parleyv1.Models_Fetch_FullMethodName: {Coordinator, Server, Trainer, admin, submit}, // trainers see those that mayFetch says

	parleyv1.Control_Session_FullMethodName:     {Coordinator, Server, Trainer},
	parleyv1.Parameters_Read_FullMethodName:     {Coordinator, Server, Trainer}, // the coordinator's node writes models
	parleyv1.Handover_Adopt_FullMethodName:      {Server},
	parleyv1.Handover_WriteBlock_FullMethodName: {Coordinator},
	parleyv1.Rows_Get_FullMethodName:            {Trainer},
	rpc.ExchangeMethod:                          {Trainer, Server}, // servers tell each other what changes copies
}

// guard checks each call against methodRoles; nil where there are no keys.
func (n *Node) guard() rpc.Authorizer {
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

// serviceRoles says which roles a node must have that is asked for the methods of a service. Gossip only tells
// what a node says of itself. Whoever has the key of a trainer must not pass as the coordinator.
var serviceRoles = map[string][]string{
	parleyv1.Jobs_ServiceDesc.ServiceName:       {Coordinator},
	parleyv1.Control_ServiceDesc.ServiceName:    {Coordinator},
	parleyv1.Council_ServiceDesc.ServiceName:    {Coordinator},
	parleyv1.Models_ServiceDesc.ServiceName:     {Coordinator, Server},
	parleyv1.Parameters_ServiceDesc.ServiceName: {Server},
	parleyv1.Handover_ServiceDesc.ServiceName:   {Server},
	parleyv1.Rows_ServiceDesc.ServiceName:       {Trainer},
	path.Dir(rpc.ExchangeMethod)[1:]:            {Server},
	parleyv1.Cluster_ServiceDesc.ServiceName:    Roles,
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

// tokenKey is where calls have the token of somebody who has asked a node by HTTP. The node then asks
// for that person, and not for itself.
const tokenKey = "parley-token"

// onBehalf returns for whom a node asks.
func (n *Node) onBehalf(ctx context.Context, node *pki.Caller) (*pki.Caller, error) {
	if token := metadata.ValueFromIncomingContext(ctx, tokenKey); len(token) == 1 {
		return n.config.Keys.Holder(ctx, token[0])
	}
	return node, nil
}

// connectKeys has the node's keys and the gossip of its cluster know each other.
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

// keyPeers tells which keys other nodes have.
func (g *gossipMembership) keyPeers() (peers []pki.Peer) {
	for _, m := range g.cluster.Members() {
		if m.Name != string(g.node.name) {
			peers = append(peers, pki.Peer{Address: m.Bind, Version: m.Keys, Keeps: m.Keeps})
		}
	}
	return peers
}

// keysChanged tells gossip of new keys, and the others of their version.
func (g *gossipMembership) keysChanged() {
	k := g.node.config.Keys
	if err := g.cluster.SetKeys(k.GossipKeys()); err != nil {
		g.node.config.Logger.Error("cannot install the new gossip encryption keys", "error", err)
	}
	if err := g.updateMeta(func(m *gossip.Meta) { m.Keys = k.Version() }); err != nil && !errors.Is(err, gossip.ErrNotRunning) {
		g.node.config.Logger.Warn("cannot announce the changed credentials: other nodes may receive them late", "error", err)
	}
}
