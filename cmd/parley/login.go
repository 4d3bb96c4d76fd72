package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/renameio/v2"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"parley/internal/net/pki"
	"parley/internal/report/display"
)

// loginsPath is the file with the tokens of parley login, by the address of their cluster.
func loginsPath() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "parley", "tokens.json"), err
}

// readLogins returns the tokens saved by parley login. A user without a home directory has none.
func readLogins() (map[string]pki.Token, error) {
	tokens := map[string]pki.Token{}
	path, err := loginsPath()
	if err != nil {
		return tokens, nil
	}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return tokens, nil
	}
	texts := map[string]string{}
	if err == nil {
		err = json.Unmarshal(text, &texts)
	}
	for address, text := range texts {
		t, invalid := pki.ParseToken(text)
		if invalid != nil {
			err = invalid
		}
		tokens[address] = t
	}
	if err != nil {
		return nil, usageErrorf("%s, where parley login stores tokens: %w; remove the file and log in again", path, err)
	}
	return tokens, nil
}

// writeLogins replaces the file of readLogins. Only the user can read it.
func writeLogins(tokens map[string]pki.Token) error {
	path, err := loginsPath()
	if err != nil {
		return fmt.Errorf("no configuration directory to store the token in: %w", err)
	}
	texts := map[string]string{}
	for address, t := range tokens {
		texts[address] = t.Text()
	}
	text, err := json.MarshalIndent(texts, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return renameio.WriteFile(path, append(text, '\n'), 0o600, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(0o600))
}

func loginCommand() *cobra.Command {
	var token string
	c := &cobra.Command{
		Use:   "login ADDRESS",
		Short: "Save a cluster's token for later commands",
		Long: `Login verifies a token with the cluster of the node at ADDRESS, and saves it in the user's
configuration directory, readable only by that user. Later commands use it whenever --cluster names
any node of that cluster. Without --token or ` + tokenVariable + ` the token is read from standard input.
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
		ctx := context.WithValue(c.Context(), tokenKey{}, t.Text())
		cl, err := checkAndConnect(ctx, args[0])
		if err != nil {
			return err
		}
		defer cl.Close()
		if _, err := cl.Status(ctx, ""); err != nil {
			return err
		}
		tokens, err := readLogins()
		if err != nil {
			return err
		}
		tokens[args[0]] = t
		return writeLogins(tokens)
	}
	return c
}

// promptToken returns the token from the flag or the environment, or prompts for it without echo.
func promptToken(flag string) (pki.Token, error) {
	t, given, err := readToken(flag)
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
		return t, usageErrorf("give the token on standard input, with --token @FILE, or in %s", tokenVariable)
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
			tokens, _ := readLogins()
			return slices.Sorted(maps.Keys(tokens)), cobra.ShellCompDirectiveNoFileComp
		}),
	}
	c.RunE = func(_ *cobra.Command, args []string) error {
		tokens, err := readLogins()
		if err != nil {
			return err
		}
		args[0] = withPort(args[0])
		if _, is := tokens[args[0]]; !is {
			return usageErrorf("no token is saved for %s", args[0])
		}
		delete(tokens, args[0])
		return writeLogins(tokens)
	}
	return c
}
