package pki

import (
	"bytes"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"
	"testing"
)

// scriptedConn is a connection on which all has been said that will be.
type scriptedConn struct {
	io.Reader
	bytes.Buffer
}

func (t *scriptedConn) Read(b []byte) (int, error) { return t.Reader.Read(b) }

// FuzzDesk: whatever somebody without a token asks for, they get no certificate and no keys.
func FuzzDesk(f *testing.F) {
	a, err := Create(filepath.Join(f.TempDir(), "security"), DefaultLife)
	if err != nil {
		f.Fatal(err)
	}
	i, err := a.Identity(f.Context(), someNode, nil)
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []string{
		`{"secret":"AAAAAAAAAAAAAAAAAAAAAA==","public":"AAAA","node":"a:1","roles":["ps"],"hosts":["a"]}`,
		`{"version":1}`, `{"change":{"do":"rotate","time":1}}`, `{"change":{"do":"create","role":"admin"}}`, `{`, ``, `[[[[`, `{"version":9223372036854775807}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, said []byte) {
		c := &scriptedConn{Reader: bytes.NewReader(said)}
		_ = i.exchange(c, nil) // of a request that is none
		answers := json.NewDecoder(&c.Buffer)
		var hello serverGreeting
		var got credentialResponse
		if err := answers.Decode(&hello); err != nil {
			t.Fatal(err)
		}
		if answers.Decode(&got) == nil && (got.Refused == "" || got.Grant != nil || got.Newer != nil || got.Changed != nil) {
			t.Errorf("somebody without a token gets %+v", got)
		}
	})
}

// FuzzToken: a text is a token only if the token has this text.
func FuzzToken(f *testing.F) {
	f.Add(newToken(Admin, nil).Text())
	f.Add("join-")
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseToken(text)
		if err == nil && token.Text() != strings.TrimSpace(text) {
			t.Errorf("%q is taken for %q", text, token.Text())
		}
	})
}
