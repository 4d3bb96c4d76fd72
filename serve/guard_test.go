package serve

import (
	"testing"

	"parley/internal/net/origin"
)

func TestOtherSitesAreRefused(t *testing.T) {
	allowing := func(proxies ...string) *tested {
		return newTested(t, func(c *Config) { c.Origins = origin.Policy{Hosts: []string{"own"}, Proxies: proxies} })
	}
	s := allowing("Models.example")
	for _, host := range []string{"127.0.0.1:8080", "[::1]:8080", "localhost", "own:8080", "models.example"} {
		s.expect(200, "[430]", "http://"+host+homes, oslo, "Origin", "http://"+host)
	}
	s.expect(200, "[430]", "https://other.example"+homes, oslo) // the certificate has vouched for the name
	for _, host := range []string{"other.example", "localhost.other.example:8080", "127.0.0.1.other.example"} {
		s.expect(403, "--allow-host", "http://"+host+homes, oslo)
		s.expect(403, "--allow-host", "http://"+host+"/v1/models", "")
		s.expect(200, "", "http://"+host+"/readyz", "")
	}
	const own = "http://127.0.0.1:8080" + homes
	for _, page := range []string{"http://other.example", "http://127.0.0.1:81", "http://own", "null"} {
		s.expect(403, "cross-site", own, oslo, "Origin", page)
	}
	s.expect(403, "cross-site", own, oslo, "Sec-Fetch-Site", "cross-site")
	s.expect(200, "[430]", own, oslo, "Origin", "https://models.example") // through a proxy that has replaced Host
	allowing(origin.Any).expect(200, "[430]", "http://other.example"+homes, oslo, "Origin", "http://third.example")
}
