package browsertest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// command runs parley and returns what it prints.
func command(t *testing.T, binary string, args ...string) string {
	t.Helper()
	out, err := exec.Command(binary, args...).Output()
	if err != nil {
		t.Fatalf("parley %v: %v", args, err)
	}
	return strings.TrimSpace(string(out))
}

// give types a token into the page that asks for it.
func (b *browser) give(token string) {
	b.t.Helper()
	b.until(`document.getElementById("enter")?.hidden === false`)
	b.eval(fmt.Sprintf(`document.getElementById("token").value = %q, document.querySelector("#enter button").click(), ""`, token))
}

// TestToken opens the pages of a cluster with keys: they ask for a token once, and let its holder in until it ends.
func TestToken(t *testing.T) {
	needBrowser(t)
	binary, dir := build(t), t.TempDir()
	security := filepath.Join(dir, "security")
	a := startWith(t, binary, "--secure", "--data-dir", dir)
	other := startWith(t, binary, "--secure", "--data-dir", t.TempDir(), "--join", a.Bind, "--token", "@"+filepath.Join(security, "join.token"))
	create := func(role, name string) string {
		return command(t, binary, "token", "create", "--keys", security, "--role", role, "--name", name)
	}
	read, admin := create("read", "ann"), create("admin", "root")
	id := submitWith(t, a, clicks(t, 100000, 0.5), admin)
	b, page := open(t, a.HTTP), "http://"+a.HTTP

	b.do(patience, chromedp.Navigate(page+"/jobs/"+id))
	b.until(`document.activeElement.id === "token"`)
	b.looks("token")
	b.give(read[:30])
	b.until(`document.getElementById("banner")?.textContent.includes("malformed")`)
	b.give(read)
	b.until(`document.querySelector("#curves polyline") && document.querySelector(".lanes svg")`)
	if b.eval(`String(document.getElementById("stop"))`) != "null" {
		t.Error("somebody who may only read is offered to stop the job")
	}
	b.looks("reader")

	b.do(patience, chromedp.Navigate(page+"/"))
	b.until(`document.querySelectorAll("#node-list tbody tr").length === 2`)
	if found := b.eval(`location.href + document.cookie + document.documentElement.outerHTML`); strings.Contains(found, read) {
		t.Errorf("the token is in the page or its address:\n%s", found)
	}
	b.eval(`document.querySelector('a[href="/metrics"]').click(), ""`)
	b.until(`document.querySelector("pre")?.textContent.includes("parley_node_ready 1")`)

	b.do(patience, chromedp.Navigate(page+"/"))
	b.until(`document.querySelector("#node-list tbody tr")`)
	tab, end := b.tab()
	tab.do(patience, chromedp.Navigate(page+"/jobs/"+id))
	tab.until(`document.getElementById("leave")`) // it has the token from the first tab
	tab.eval(`document.getElementById("leave").click(), ""`)
	b.until(`document.getElementById("enter")?.hidden === false`)
	end()

	b.give(read)
	b.until(`document.getElementById("leave")`)
	command(t, binary, "token", "revoke", "--keys", security, "ann")
	b.until(`document.getElementById("banner")?.textContent.includes("revoked")`)
	b.give(admin)
	b.until(`document.getElementById("leave")`)

	b.mu.Lock()
	bad := slices.DeleteFunc(slices.Clone(b.bad), func(s string) bool { return strings.Contains(s, "401") }) // those that were meant
	b.mu.Unlock()
	if len(bad) > 0 {
		t.Errorf("the pages did what they should not:\n%s", strings.Join(bad, "\n"))
	}
	b.do(patience, chromedp.Navigate("http://"+other.HTTP+"/"))
	b.until(`document.getElementById("enter")?.hidden === false`) // another port does not have the token
}
