package access

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/node/exit"
)

// TokenVariable is the environment variable that holds the default of --token.
const TokenVariable = "PARLEY_TOKEN"

// tokenKey is the context key of the value of --token.
type tokenKey struct{}

// WithToken returns a context whose connections use a token, which is given literally or as @FILE.
func WithToken(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, tokenKey{}, token)
}

// ReadToken returns the token from the flag or the environment, given literally or as @FILE.
func ReadToken(flag string) (t pki.Token, given bool, err error) {
	text := cmp.Or(flag, os.Getenv(TokenVariable))
	if text == "" {
		return t, false, nil
	}
	if file, is := strings.CutPrefix(text, "@"); is {
		if file, err = job.AtHome(file); err != nil {
			return t, false, exit.Usagef("token: %w", err)
		}
		b, err := os.ReadFile(file)
		if err != nil {
			return t, false, exit.Usagef("token: %w", err)
		}
		text = string(b)
	}
	t, err = pki.ParseToken(text)
	return t, true, err
}

// TokenAt returns the token for the cluster of the agent at an address: that of --token, of the
// environment, or of parley login.
func TokenAt(ctx context.Context, address string) (t pki.Token, given bool, err error) {
	flag, _ := ctx.Value(tokenKey{}).(string)
	if t, given, err = ReadToken(flag); given || err != nil {
		return t, given, err
	}
	saved, err := ReadLogins()
	if err != nil || len(saved) == 0 {
		return t, false, err
	}
	if t, given = saved[address]; given {
		return t, true, nil
	}
	// A token that was saved for another node of the same cluster works too.
	if _, fits := pki.Wanted(ctx, address, slices.Collect(maps.Values(saved))...); fits != nil {
		return *fits, true, nil
	}
	return t, false, nil
}

// LoginsPath is the file with the tokens of parley login, by the address of their cluster.
func LoginsPath() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "parley", "tokens.json"), err
}

// ReadLogins returns the tokens saved by parley login. A user without a home directory has none.
func ReadLogins() (map[string]pki.Token, error) {
	tokens := map[string]pki.Token{}
	path, err := LoginsPath()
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
		return nil, exit.Usagef("%s, where parley login stores tokens: %w; remove the file and log in again", path, err)
	}
	return tokens, nil
}

// WriteLogins replaces the file of ReadLogins. Only the user can read it.
func WriteLogins(tokens map[string]pki.Token) error {
	path, err := LoginsPath()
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
	return renameio.WriteFile(path, append(text, '\n'), 0o600, renameio.WithTempDir(filepath.Dir(path)),
		renameio.WithStaticPermissions(0o600))
}
