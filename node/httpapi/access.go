package httpapi

import (
	"context"
	"net"
	"net/http"
	"strings"

	"parley/internal/net/pki"
	"parley/internal/param"
)

// accessLevel is the permission that a route requires. Without tokens, Config.CheckOwner decides on those above
// accessRead.
type accessLevel int

const (
	accessUnset  accessLevel = iota // the zero value, which no route may have
	accessPublic                    // the route reveals nothing about the cluster
	accessRead                      // tokens of all roles but join
	accessSubmit                    // submit and admin tokens; the coordinator checks job ownership
	accessAdmin                     // admin tokens
)

// allowedRoles lists the roles of the tokens that open a route.
var allowedRoles = map[accessLevel][]string{
	accessRead:   {string(pki.Read), string(pki.Submit), string(pki.Admin)},
	accessSubmit: {string(pki.Submit), string(pki.Admin)},
	accessAdmin:  {string(pki.Admin)},
}

// authorize wraps a route's handler in its access check.
func (a *api) authorize(r route) http.HandlerFunc {
	if a.ReadOnly && r.access > accessRead {
		r.handle = func(w http.ResponseWriter, _ *http.Request) {
			problem(w, http.StatusForbidden, "this endpoint is read-only: its command controls the job and saves the model")
		}
	}
	if a.CheckOwner != nil && r.access > accessRead {
		return func(w http.ResponseWriter, q *http.Request) {
			if err := a.CheckOwner(q.Context().Value(connKey{}).(net.Conn)); err != nil {
				problem(w, http.StatusForbidden, err.Error())
				return
			}
			r.handle(w, q)
		}
	}
	if a.Holder == nil || r.access == accessPublic {
		return r.handle
	}
	return func(w http.ResponseWriter, q *http.Request) {
		token := bearer(q)
		if token == "" && (r.access == accessRead || strings.HasPrefix(r.pattern, "GET /jobs/")) && strings.Contains(q.Header.Get("Accept"), "text/html") {
			// A browser sends no token when it navigates to a page, so serve the page that asks for one.
			show(w, http.StatusOK, "enter.html", pageData{ReadOnly: a.ReadOnly})
			return
		}
		ctx := context.WithValue(q.Context(), tokenKey{}, token)
		caller, err := a.authenticate(ctx)
		if err != nil {
			writeError(w, err, http.StatusBadRequest)
			return
		}
		if !caller.May(allowedRoles[r.access]...) {
			writeError(w, param.Errorf(param.Denied, "%s has a %s token, but this request requires the role %s: an administrator can create such a token with parley token create",
				caller.Name, strings.Join(caller.Roles, ", "), strings.Join(allowedRoles[r.access], " or ")), http.StatusBadRequest)
			return
		}
		r.handle(w, q.WithContext(pki.With(ctx, caller)))
	}
}

// bearer returns the token of a request, empty without one.
func bearer(q *http.Request) string {
	scheme, token, _ := strings.Cut(q.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

type tokenKey struct{}

// Token returns the request's token, to be forwarded in calls to other nodes. It is empty in a cluster without TLS.
func Token(ctx context.Context) string {
	token, _ := ctx.Value(tokenKey{}).(string)
	return token
}

// authenticate returns the holder of the context's token if it is still valid, and nil in a cluster without TLS.
func (a *api) authenticate(ctx context.Context) (*pki.Caller, error) {
	if a.Holder == nil {
		return nil, nil
	}
	token := Token(ctx)
	if token == "" && !a.ReadOnly {
		return nil, param.Errorf(param.Unauthenticated, "this cluster requires authentication: send a token in the header Authorization: Bearer TOKEN. Create one with parley token create")
	}
	ctx, cancel := context.WithTimeout(ctx, coordinatorTimeout)
	defer cancel()
	caller, err := a.Holder(ctx, token)
	if err != nil && a.ReadOnly { // the advice for a standing cluster does not apply
		return nil, param.Errorf(param.Unauthenticated, "the token is missing or wrong: the command that runs the job "+
			"has printed the name of its file. Programs send it in the header Authorization: Bearer TOKEN")
	}
	return caller, err
}
