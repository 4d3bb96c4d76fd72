package main

import (
	"log/slog"
	"testing"
)

// TestServeResolvesItsHostName checks that serve chooses its address as an agent does. The tests of package node cover
// that choice.
func TestServeResolvesItsHostName(t *testing.T) {
	for bind, want := range map[string]string{"localhost:8080": "127.0.0.1:8080", ":8080": ":8080", "[::1]:0": "[::1]:0"} {
		var o serveOptions
		o.bind = bind
		if got := o.listenAddress(t.Context(), slog.New(slog.DiscardHandler)); got != want {
			t.Errorf("--http %s listens on %s, want %s", bind, got, want)
		}
	}
}

func TestAllowedHostsAreNames(t *testing.T) {
	for name, want := range map[string]bool{"models.example": false, "*": false, "::1": false, "": true,
		"*.example": true, "models.example:8080": true, "https://models.example": true} {
		if isNoHostName(name) != want {
			t.Errorf("%q is refused: %t", name, !want)
		}
	}
}
