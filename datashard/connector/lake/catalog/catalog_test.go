package catalog

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/internal/param"
)

// TestFind asks a catalog that wants a login, a warehouse and a prefix.
func TestFind(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/v1/oauth/tokens", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("grant_type") != "client_credentials" || r.FormValue("client_id") != "me" || r.FormValue("client_secret") != "s:cret" || r.FormValue("scope") != "catalog" {
			http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
			return
		}
		io.WriteString(w, `{"access_token":"ticket"}`)
	})
	mux.HandleFunc("GET /api/v1/config", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("warehouse") == "dots" {
			io.WriteString(w, `{"defaults":{"prefix":"x/y","namespace-separator":"%2E"}}`)
			return
		}
		if r.FormValue("warehouse") != "a b" {
			http.Error(w, `{"error":{"message":"no such warehouse\n\tat Java.code","code":404}}`, http.StatusNotFound)
			return
		}
		io.WriteString(w, `{"defaults":{"prefix":"wrong"},"overrides":{"prefix":"x/y"}}`)
	})
	mux.HandleFunc("GET /api/v1/x/y/namespaces/{levels}/tables/{table}", func(w http.ResponseWriter, r *http.Request) {
		switch name := r.PathValue("levels") + " " + r.PathValue("table"); name {
		case "shop orders":
			io.WriteString(w, `{"metadata-location":"s3a://shop/orders/metadata/7.metadata.json","metadata":{}}`)
		case "shop\x1Feu old orders", "shop.eu old orders":
			io.WriteString(w, `{"metadata-location":"file:/shop/metadata/7.metadata.json"}`)
		case "shop azure":
			io.WriteString(w, `{"metadata-location":"abfss://shop@me.dfs.core.windows.net/azure/metadata/7.metadata.json"}`)
		case "shop secret":
			w.WriteHeader(http.StatusForbidden)
		case "shop ill":
			w.WriteHeader(http.StatusBadGateway)
		case "shop new":
			io.WriteString(w, `{}`)
		default:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprintf(w, `{"error":{"message":"Table does not exist: %s"}}`, name)
		}
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "tokens") && r.Header.Get("Authorization") != "Bearer ticket" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	defer server.Close()
	address := server.URL + "/api?warehouse=a+b"
	credentials := map[string]string{credentialKey: "me:s:cret"}
	for _, c := range []struct {
		address, table string
		environment    map[string]string
		want           string // the path, or a part of the error
	}{
		{address, "shop.orders", credentials, "s3://shop/orders/metadata/7.metadata.json"},
		{address, "shop.eu.old orders", credentials, "/shop/metadata/7.metadata.json"},
		{server.URL + "/api?warehouse=dots", "shop.eu.old orders", credentials, "/shop/metadata/7.metadata.json"},
		{address, "shop.azure", credentials, "az://shop/azure/metadata/7.metadata.json"},
		{address, "shop.orders", map[string]string{tokenKey: "ticket"}, "s3://shop/orders/metadata/7.metadata.json"},
		{address, "shop.orders", map[string]string{credentialKey: "me:s:cret", loginKey: server.URL + "/api/v1/oauth/tokens"}, "s3://shop/orders/metadata/7.metadata.json"},
		{address, "shop.orders", nil, "authentication with the catalog failed: set PYICEBERG_CATALOG__DEFAULT__TOKEN"},
		{address, "shop.orders", map[string]string{credentialKey: "me:other"}, "issued no token for the credentials: correct PYICEBERG_CATALOG__DEFAULT__CREDENTIAL"},
		{address, "shop.secret", credentials, "permission denied: grant read access to these credentials"},
		{address, "shop.nix", credentials, "the catalog has no table shop.nix: correct its name (404 Not Found: Table does not exist: shop nix)"},
		{address, "shop.new", credentials, "nothing has been written to it yet"},
		{address, "shop.ill", credentials, "502 Bad Gateway"},
		{server.URL + "/api?warehouse=x", "shop.orders", credentials, "or has no such warehouse: correct the address, which may have a path before /v1 (404 Not Found: no such warehouse)"},
		{server.URL, "shop.orders", map[string]string{tokenKey: "ticket"}, "is not an Iceberg REST catalog"},
		{"http://127.0.0.1:1", "shop.orders", nil, "http://127.0.0.1:1: cannot connect: correct the host and port, or start the server"},
		{strings.Replace(address, "://", "://me:pass@", 1), "shop.orders", nil, "remove the user from"},
		{"s3://shop", "shop.orders", nil, "must be a URL such as https://catalog.example"},
		{address, "orders", nil, `"orders" is not a valid catalog table name: write NAMESPACE.TABLE`},
	} {
		for _, key := range []string{tokenKey, credentialKey, loginKey, scopeKey} {
			t.Setenv(key, c.environment[key])
		}
		got, err := Find(t.Context(), c.address, c.table)
		if err != nil {
			got = err.Error()
		}
		if err == nil && got != c.want || !strings.Contains(got, c.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: %s; want %s", c.table, got, c.want)
		}
		if strings.Contains(got, "cret") || strings.Contains(got, "pass") || strings.Contains(got, "ticket") {
			t.Errorf("%s tells a secret", got)
		}
		if err != nil && c.table != "shop.ill" && param.KindOf(err) != param.Invalid {
			t.Errorf("%s is of kind %v", got, param.KindOf(err))
		}
	}
}
