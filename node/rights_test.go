package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/ps/psserver"
)

// allowed says who gets past the guard of each method, by the names of callers in TestRights. Whoever
// is not named gets nothing. A new method needs a line here.
var allowed = map[string]string{
	"/parley.v1.Cluster/Describe":      "coordinator ps trainer admin submit read",
	"/parley.v1.Cluster/Echo":          "coordinator ps trainer",
	"/parley.v1.Metrics/Gather":        "admin submit read",
	"/parley.v1.Jobs/Status":           "coordinator ps trainer admin submit read",
	"/parley.v1.Jobs/Watch":            "coordinator ps trainer admin submit read",
	"/parley.v1.Jobs/Submit":           "admin submit",
	"/parley.v1.Jobs/Stop":             "admin submit",
	"/parley.v1.Jobs/Scale":            "admin submit",
	"/parley.v1.Jobs/Copying":          "admin submit",
	"/parley.v1.Jobs/Remove":           "admin submit",
	"/parley.v1.Council/Step":          "coordinator",
	"/parley.v1.Council/Copy":          "coordinator",
	"/parley.v1.Council/Keep":          "coordinator",
	"/parley.v1.Council/Coordinators":  "admin submit read",
	"/parley.v1.Council/Dismiss":       "admin",
	"/parley.v1.Jobs/Backup":           "admin coordinator",
	"/parley.v1.Models/Fetch":          "coordinator ps admin submit",
	"/parley.v1.Control/Session":       "coordinator ps trainer",
	"/parley.v1.Control/GetDictionary": "trainer",
	"/parley.v1.Parameters/Read":       "coordinator ps trainer",
	"/parley.v1.Handover/Adopt":        "ps",
	"/parley.v1.Handover/WriteBlock":   "coordinator",
	"/parley.v1.Exchange/Exchange":     "trainer ps",
	"/parley.v1.Rows/GetPart":          "coordinator ps",
	"/parley.v1.Rows/Get":              "trainer",
	"/parley.v1.Uploads/Survey":        "coordinator ps trainer admin submit",
	"/parley.v1.Uploads/Read":          "coordinator ps trainer admin submit",
	"/parley.v1.Uploads/Put":           "coordinator ps trainer admin submit",
	"/parley.v1.Uploads/Discard":       "coordinator ps admin submit",
	"/parley.v1.Jobs/UploadsInUse":     "trainer",
}

// methodRecorder notes what is registered.
type methodRecorder []string

func (m *methodRecorder) RegisterService(d *grpc.ServiceDesc, _ any) {
	for _, x := range d.Methods {
		*m = append(*m, "/"+d.ServiceName+"/"+x.MethodName)
	}
	for _, x := range d.Streams {
		*m = append(*m, "/"+d.ServiceName+"/"+x.StreamName)
	}
}

// TestRights: every method of a node answers those who may use it, and nobody else.
func TestRights(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "security")
	a, err := pki.Create(dir, pki.DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	member := func(a *pki.Authority, roles ...string) *pki.Identity {
		i, err := a.Identity(t.Context(), pki.Subject{Node: "127.0.0.1:0", Roles: roles}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return i
	}
	n, err := New(Config{Keys: member(a, Roles...), Bind: "127.0.0.1:0", Roles: Roles, DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-done })

	foreign, err := pki.Create(filepath.Join(t.TempDir(), "security"), pki.DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	callers := map[string]rpc.TCP{"nobody": {}, "foreign": {Security: member(foreign, Roles...)}, "expired": {Security: newExpired(t, dir)}}
	for _, role := range Roles {
		callers[role] = rpc.TCP{Security: member(a, role)}
	}
	for _, k := range []pki.Kind{pki.Admin, pki.Submit, pki.Read, "revoked"} {
		role := k
		if k == "revoked" {
			role = pki.Admin
		}
		made, err := a.Apply(&pki.Change{Do: pki.CreateToken, Role: role, Name: string(k)})
		if err != nil {
			t.Fatal(err)
		}
		token, err := pki.ParseToken(made.Texts[0])
		if err != nil {
			t.Fatal(err)
		}
		i, err := pki.JoinAt(t.Context(), []string{n.Address()}, token, pki.Subject{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		callers[string(k)] = rpc.TCP{Security: i}
		if k == "revoked" {
			if _, err := a.Apply(&pki.Change{Do: pki.RevokeToken, Name: string(k)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	time.Sleep(2 * time.Second) // the node takes the changed keys

	var all methodRecorder
	n.register(&all, psserver.New())
	for _, method := range all {
		if _, is := allowed[method]; !is {
			t.Errorf("%s is not in the table", method)
		}
	}
	for method, who := range allowed {
		if !slices.Contains(all, method) {
			t.Errorf("%s is in the table, and there is no such method", method)
		}
		for name, network := range callers {
			err := call(t, network, n.Address(), method)
			refused := slices.Contains([]string{"nobody", "foreign", "expired", "revoked"}, name) || param.KindOf(err) == param.Denied || param.KindOf(err) == param.Unauthenticated
			if refused && err == nil {
				t.Errorf("%s answers %s", method, name)
			}
			if want := slices.Contains(strings.Fields(who), name); refused == want {
				t.Errorf("%s for %s: allowed is %v, and the answer is %v", method, name, want, err)
			}
		}
	}
}

// TestFalseServers: a node is asked for what its certificate is for, whatever it says of itself.
func TestFalseServers(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	a, err := pki.Create(filepath.Join(t.TempDir(), "security"), pki.DefaultLife)
	if err != nil {
		t.Fatal(err)
	}
	identity := func(roles ...string) *pki.Identity {
		i, err := a.Identity(t.Context(), pki.Subject{Node: "127.0.0.1:0", Roles: roles}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return i
	}
	for _, role := range Roles {
		n, err := New(Config{Keys: identity(role), Bind: "127.0.0.1:0", Roles: Roles, DataDir: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		t.Cleanup(func() { cancel(); <-done })
		for method := range allowed {
			err := call(t, Secure(identity(Roles...)), n.Address(), method)
			refused := err != nil && strings.Contains(err.Error(), "lacks the required role")
			if want := slices.Contains(serviceRoles[path.Dir(method)[1:]], role); refused == want {
				t.Errorf("%s is asked %s: %v", role, method, err)
			}
		}
	}
}

// call sends an empty message to a method, and returns the error of the first answer. An answer that
// does not come is none: the method waits for more.
func call(t *testing.T, network rpc.TCP, address, method string) error {
	t.Helper()
	conn, err := network.Dial(address, rpc.Control)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	var question, answer any = &emptypb.Empty{}, &emptypb.Empty{}
	if method == rpc.ExchangeMethod {
		question, answer = &wire.Frame{Sender: wire.NewSender()}, &wire.Frame{}
	}
	if err := stream.SendMsg(question); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err = stream.CloseSend(); err == nil {
		err = stream.RecvMsg(answer)
	}
	if ctx.Err() != nil || errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
