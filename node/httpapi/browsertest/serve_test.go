package browsertest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// try chooses a model on the page of parley serve, fills in its fields, and asks for the answer.
func (b *browser) try(model string, values ...string) {
	b.t.Helper()
	b.until(`!document.getElementById("row").hidden`)
	b.eval(fmt.Sprintf(`model.value = %q, model.dispatchEvent(new Event("change")), ""`, model))
	for i, value := range values {
		b.eval(fmt.Sprintf(`document.getElementById("field-%d").value = %q`, i, value))
	}
	b.eval(`document.getElementById("predict").click(), ""`)
}

// withoutTLS returns the address of a proxy for an HTTPS server, whose CA the browser does not know.
func withoutTLS(t *testing.T, address, caFile string) string {
	t.Helper()
	ca, err := os.ReadFile(caFile)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: address})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	return front.Listener.Addr().String()
}

// TestServe tries rows on the page of a server that asks for a token.
func TestServe(t *testing.T) {
	needBrowser(t)
	binary, dir := build(t), t.TempDir()
	c := exec.Command(binary, "serve", "homes", "cities", "news", "films", "--http", "127.0.0.1:0", "--secure", "--data-dir", dir)
	c.Dir = "../../../model/testdata"
	server := startProcess(t, c)
	front := withoutTLS(t, server.HTTP, filepath.Join(dir, "security", "ca.crt"))
	b := open(t, front)
	b.do(patience, chromedp.Navigate("http://"+front+"/no/such"))
	b.until(`document.title.includes("No such page")`)
	b.press("a", "\r")
	b.give(command(t, binary, "token", "create", "--role", "read", "--keys", filepath.Join(dir, "security")))

	b.try("homes") // the example row
	b.until(`!result.hidden && /\d/.test(answer.textContent)`)
	b.try("homes", "1e2", "Oslo") // the explanation shows the number as it was entered
	b.until(`answer.textContent === "430" && effects.textContent.includes("city=Oslo") && unseen.hidden`)
	b.until(`[...effects.rows].some(({cells}) => cells[0].textContent === "size" && cells[1].textContent === "1e2")`)
	b.try("homes", "100", "oslo")
	b.until(`!result.hidden && !unseen.hidden && unseen.textContent.includes('does not know city "oslo"')`)
	b.try("films", "07")
	b.until(`unseen.textContent.includes('viewer "07"') && unseen.textContent.includes("most popular")`)
	b.looks("serve-unseen")
	b.try("homes", "<b>big</b>")
	b.until(`result.hidden && failure.textContent.includes('size "<b>big</b>" is not a number')`)
	b.try("news", "a rocket to the moon")
	b.until(`effects.textContent.includes("rocket")`)
	b.try("cities", "100", "430")
	b.until(`answer.textContent === "Oslo" && more.textContent.includes("0.9399")`)
	b.looks("serve")

	server.end(syscall.SIGTERM)
	b.try("homes")
	b.until(`result.hidden && failure.textContent.includes("The server is not responding")`)
}
