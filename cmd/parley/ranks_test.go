package main

import "testing"

func TestWithPort(t *testing.T) {
	for given, want := range map[string]string{"host1": "host1:7700", "10.0.0.1": "10.0.0.1:7700", "::1": "[::1]:7700", "[::1]": "[::1]:7700",
		"host1:80": "host1:80", "[::1]:80": "[::1]:80", "env://": "env://", "": "", "7700": "7700"} {
		if got := withPort(given); got != want {
			t.Errorf("%q: got %q, want %q", given, got, want)
		}
	}
}
