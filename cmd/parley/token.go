package main

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"parley/internal/net/pki"
	"parley/internal/report/display"
	"parley/node"
	"parley/node/access"
	"parley/node/exit"
)

func tokenCommand() *cobra.Command {
	return commandGroup("token", "Create, list and revoke authentication tokens", "  parley token create --role submit --name ann",
		tokenCreateCommand(), tokenListCommand(), tokenRevokeCommand())
}

// credentialsTarget selects where credentials are changed: on a running cluster, or in a local directory.
type credentialsTarget struct {
	cluster string
	dir     string
}

func (k *credentialsTarget) flags(c *cobra.Command) {
	clusterFlag(c, &k.cluster)
	c.Flags().StringVar(&k.dir, "keys", "", "operate on this credentials directory, such as one from parley keys create, instead of --cluster; running nodes that use it pick up changes")
	completeFlag(c, "keys", directories)
}

// change applies a change to the credentials or tokens.
func (k *credentialsTarget) change(ctx context.Context, what *pki.Change) (*pki.ChangeResult, error) {
	if k.dir != "" {
		a, err := pki.Open(k.dir)
		if err != nil {
			return nil, exit.With(exit.Usage, err)
		}
		return a.Apply(what)
	}
	t, given, err := access.TokenAt(ctx, k.cluster)
	if err != nil {
		return nil, err
	}
	if !given {
		return nil, exit.Usagef("this command requires an admin token: give it with --token @FILE or %s, or save it with parley login. "+
			"The first node has one in the file security/%s of its --data-dir", access.TokenVariable, pki.TokenFile(pki.Admin))
	}
	changed, err := pki.Ask(ctx, k.cluster, t, what)
	return changed, access.Unreachable(err)
}

func tokenCreateCommand() *cobra.Command {
	var k credentialsTarget
	var role, name string
	var expires durationValue
	var nodeRoles []string
	c := &cobra.Command{
		Use:   "create",
		Short: "Create a token and print it",
		Long: `Create prints a new authentication token. The token is shown only once. Roles:
  read    view nodes, jobs and metrics
  submit  also submit jobs, download models, and manage its own jobs
  admin   full access
  join    add a node to the cluster

Exit codes: 0 success; 2 usage error, or the token used is not an admin token; 3 cluster
unreachable.`,
		Example: `  parley token create --role submit --name ann --expires 90d
  parley token create --role join --node-roles trainer
  parley token create --role read --name prometheus --keys security`,
	}
	k.flags(c)
	f := c.Flags()
	f.StringVar(&role, "role", "", "role of the token: read, submit, admin or join")
	completeFlag(c, "role", oneOf(string(pki.Read), string(pki.Submit), string(pki.Admin), string(pki.Join)))
	f.StringVar(&name, "name", "", "name of the token's holder, shown in logs (default: the role and six characters)")
	f.StringSliceVar(&nodeRoles, "node-roles", nil, "for a join token: the roles that joining nodes may have (default: all)")
	completeFlag(c, "node-roles", someOf(node.Roles...))
	f.Var(&expires, "expires", "lifetime of the token, such as 90d or 12h (default: no expiry)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if role == "" {
			return exit.Usagef("give --role read, submit, admin or join")
		}
		if c.Flags().Changed("expires") && expires <= 0 {
			return exit.Usagef("--expires %v: give a duration such as 90d or 12h", &expires)
		}
		made, err := k.change(c.Context(), &pki.Change{Do: pki.CreateToken, Role: pki.Kind(role), Name: name, Time: time.Duration(expires), Nodes: nodeRoles})
		if err != nil {
			return err
		}
		t := made.Tokens[0]
		display.Fprintf(os.Stderr, "token %s, role %s, expires %s\n", t.Name, t.Role, dateOf(t.Expires, "never"))
		_, err = display.Println(made.Texts[0])
		return err
	}
	return c
}

func tokenListCommand() *cobra.Command {
	var k credentialsTarget
	var asJSON bool
	c := &cobra.Command{
		Use:   "list",
		Short: "List the tokens of a cluster",
		Long: `List shows the valid tokens, without their secrets.

Exit codes: 0 success; 2 usage error, or the token used is not an admin token; 3 cluster
unreachable.`,
		Example: `  parley token list --cluster 10.0.0.1:7700
  parley token list --json`,
	}
	k.flags(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		found, err := k.change(c.Context(), &pki.Change{Do: pki.ListTokens})
		if err != nil {
			return err
		}
		if asJSON {
			return printJSON(os.Stdout, orEmpty(found.Tokens))
		}
		return printTokens(os.Stdout, found.Tokens)
	}
	return c
}

func printTokens(out io.Writer, tokens []pki.TokenRecord) error {
	w := newTable(out)
	display.Fprintf(w, "NAME\tROLE\tCREATED\tENDS\n")
	for _, t := range tokens {
		display.Fprintf(w, "%s\t%s\t%s\t%s\n", t.Name, t.Role, dateOf(t.Created, "-"), dateOf(t.Expires, "never"))
	}
	return w.Flush()
}

func tokenRevokeCommand() *cobra.Command {
	var k credentialsTarget
	c := &cobra.Command{
		Use:   "revoke NAME...",
		Short: "Revoke tokens",
		Long: `Revoke revokes tokens by name. Their holders' connections are closed within seconds. Jobs submitted
with a revoked token keep running, and nodes that joined with one stay in the cluster.

Exit codes: 0 success; 2 usage error, unknown token, or the token used is not an admin token; 3
cluster unreachable.`,
		Example:           "  parley token revoke ann",
		Args:              atLeastOneArg("token names"),
		ValidArgsFunction: completeArgs(),
	}
	k.flags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		for _, name := range args {
			if _, err := k.change(c.Context(), &pki.Change{Do: pki.RevokeToken, Name: name}); err != nil {
				return err
			}
			display.Println(name)
		}
		return nil
	}
	return c
}
