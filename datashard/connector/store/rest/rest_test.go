package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestNoRedirectOutOfTLS(t *testing.T) {
	plain := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		t.Errorf("a server without TLS has got %q", q.Header.Get("Authorization"))
	}))
	defer plain.Close()
	secure := httptest.NewTLSServer(http.RedirectHandler(plain.URL, http.StatusTemporaryRedirect))
	defer secure.Close()
	s, err := New("hbase+s://ann:secret@"+secure.Listener.Addr().String(), "")
	if err != nil {
		t.Fatal(err)
	}
	s.client.Transport = secure.Client().Transport
	if _, err := s.Do(t.Context(), http.MethodGet, "/", nil); err == nil || !strings.Contains(err.Error(), "from https to http") {
		t.Errorf("got %v", err)
	}
}
