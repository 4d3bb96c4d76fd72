package main

import (
	"bufio"
	"maps"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"parley/internal/net/pki"
	"parley/internal/report/display"
	"parley/node/access"
	"parley/node/exit"
)

func loginCommand() *cobra.Command {
	var token string
	c := &cobra.Command{
		Use:   "login ADDRESS",
		Short: "Save a cluster's token for later commands",
		Long: `Login verifies a token with the cluster of the node at ADDRESS, and saves it in the user's
configuration directory, readable only by that user. Later commands use it whenever --cluster names
any node of that cluster. Without --token or ` + access.TokenVariable + ` the token is read from standard input.
To make this cluster the default of commands such as parley status, set ` + clusterVariable + `=ADDRESS.

Exit codes: 0 success; 2 usage error, or the cluster rejects the token; 3 cluster unreachable.`,
		Example: `  parley login 10.0.0.1:7700
  parley login 10.0.0.1:7700 --token @admin.token`,
		Args:              exactArgs("the address of a node"),
		ValidArgsFunction: completeArgs(completeNodes),
	}
	c.Flags().StringVar(&token, "token", "", "the token, or preferably @FILE to read it from a file")
	c.RunE = func(c *cobra.Command, args []string) error {
		args[0] = withPort(args[0])
		t, err := promptToken(token)
		if err != nil {
			return err
		}
		ctx := access.WithToken(c.Context(), t.Text())
		cl, err := access.Connect(ctx, args[0])
		if err != nil {
			return err
		}
		defer cl.Close()
		if _, err := cl.Status(ctx, ""); err != nil {
			return err
		}
		tokens, err := access.ReadLogins()
		if err != nil {
			return err
		}
		tokens[args[0]] = t
		return access.WriteLogins(tokens)
	}
	return c
}

// promptToken returns the token from the flag or the environment, or prompts for it without echo.
func promptToken(flag string) (pki.Token, error) {
	t, given, err := access.ReadToken(flag)
	if given || err != nil {
		return t, err
	}
	var line string
	if in := int(os.Stdin.Fd()); term.IsTerminal(in) {
		display.Fprintf(os.Stderr, "Token: ")
		typed, err := term.ReadPassword(in)
		display.Fprintln(os.Stderr)
		if err != nil {
			return t, err
		}
		line = string(typed)
	} else if line, _ = bufio.NewReader(os.Stdin).ReadString('\n'); line == "" {
		return t, exit.Usagef("give the token on standard input, with --token @FILE, or in %s", access.TokenVariable)
	}
	return pki.ParseToken(line)
}

func logoutCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "logout ADDRESS",
		Short: "Remove the token saved by parley login",
		Long: `Logout removes the saved token for the cluster at ADDRESS from this machine. The token itself stays
valid until it is revoked with parley token revoke.

Exit codes: 0 success; 2 usage error, or no token is saved for ADDRESS.`,
		Example: "  parley logout 10.0.0.1:7700",
		Args:    exactArgs("the address that was given to parley login"),
		ValidArgsFunction: completeArgs(func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			tokens, _ := access.ReadLogins()
			return slices.Sorted(maps.Keys(tokens)), cobra.ShellCompDirectiveNoFileComp
		}),
	}
	c.RunE = func(_ *cobra.Command, args []string) error {
		tokens, err := access.ReadLogins()
		if err != nil {
			return err
		}
		args[0] = withPort(args[0])
		if _, is := tokens[args[0]]; !is {
			return exit.Usagef("no token is saved for %s", args[0])
		}
		delete(tokens, args[0])
		return access.WriteLogins(tokens)
	}
	return c
}
