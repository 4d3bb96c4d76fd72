// Package browsertest looks at a node's pages with a real browser, on a cluster of
// processes whose nodes die. It is a module of its own, since the driver of the
// browser is large; without a browser it is skipped. PARLEY_SCREENSHOTS=DIR leaves
// pictures there, to be looked at.
package browsertest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	cdplog "github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// agent is a process of the cluster.
type agent struct {
	process    *exec.Cmd
	Bind, HTTP string
	Node       string
}

// build builds parley.
func build(t *testing.T) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "parley")
	c := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-o", binary, "./cmd/parley")
	c.Dir = "../../.."
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	return binary
}

func start(t *testing.T, binary string, roles string, join ...string) *agent {
	t.Helper()
	args := []string{"--roles", roles, "--data-dir", t.TempDir()}
	for _, j := range join {
		args = append(args, "--join", j)
	}
	return startWith(t, binary, args...)
}

// startWith starts an agent with some flags.
func startWith(t *testing.T, binary string, args ...string) *agent {
	t.Helper()
	return startProcess(t, exec.Command(binary, append([]string{"agent", "--all-nodes", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}, args...)...))
}

// startProcess starts a command, and waits for the line that says that it is ready.
func startProcess(t *testing.T, c *exec.Cmd) *agent {
	t.Helper()
	a := &agent{process: c}
	out, err := a.process.StdoutPipe()
	if err == nil {
		err = a.process.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.end(syscall.SIGTERM) })
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, a)
	}
	if err != nil {
		t.Fatalf("agent: %v: %s", err, line)
	}
	return a
}

func (a *agent) end(s syscall.Signal) {
	a.process.Process.Signal(s) // one that has ended does not mind
	a.process.Wait()
}

// clicks writes rows to learn from and returns the job file of a job that goes through
// them epochs times.
func clicks(t *testing.T, epochs int, rate float64) string {
	t.Helper()
	dir, g := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	var rows bytes.Buffer
	for range 4000 {
		margin, row := g.NormFloat64(), ""
		for id := 1; id <= 60; id++ {
			if g.IntN(5) == 0 {
				row += fmt.Sprintf(" %d:1", id)
				margin += float64(id%7) - 3
			}
		}
		fmt.Fprintf(&rows, "%+d%s\n", map[bool]int{true: 1, false: -1}[margin > 0], row)
	}
	path := filepath.Join(dir, "train.svm")
	if err := os.WriteFile(path, rows.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`{"name": "clicks", "data": {"train": {"path": %q}, "holdout": 0.2}, "model": {"kind": "logistic"}, "optimizer": {"rate": %g}, "run": {"epochs": %d, "batch": 16, "workers": 6, "ranges": 4, "stop": {"patience": 100000}}, "output": "clicks"}`, path, rate, epochs)
}

// news writes documents and returns the job file of a job that finds their topics.
func news(t *testing.T) string {
	t.Helper()
	dir, g := t.TempDir(), rand.New(rand.NewPCG(3, 4))
	var text bytes.Buffer
	for i := range 400 {
		words := strings.Fields([]string{"puck goalie hockey playoffs season ice team", "orbit shuttle launch moon nasa rocket station", "engine wheel brake road driver gearbox tyre"}[i%3])
		for range 12 {
			fmt.Fprint(&text, words[g.IntN(len(words))], " ")
		}
		fmt.Fprintln(&text)
	}
	path := filepath.Join(dir, "news.txt")
	if err := os.WriteFile(path, text.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`{"name": "news", "data": {"train": {"path": %q, "format": "text"}, "text": {}}, "model": {"kind": "lsi", "topics": 3}, "output": "news"}`, path)
}

// submit posts a job and returns its id.
func submit(t *testing.T, a *agent, spec string) string {
	t.Helper()
	return submitWith(t, a, spec, "")
}

// submitWith does it with a token.
func submitWith(t *testing.T, a *agent, spec, token string) string {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+a.HTTP+"/v1/jobs", strings.NewReader(spec))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Authorization", "Bearer "+token)
	reply, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	var submitted struct{ Job string }
	if text, err := io.ReadAll(reply.Body); err != nil || json.Unmarshal(text, &submitted) != nil || submitted.Job == "" {
		t.Fatalf("%s %v %s", reply.Status, err, text)
	}
	return submitted.Job
}

// browser is a page, and what it should not have done.
type browser struct {
	t    *testing.T
	ctx  context.Context
	host string
	mu   sync.Mutex
	bad  []string
}

// needBrowser skips a test where there is none.
func needBrowser(t *testing.T) {
	t.Helper()
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "headless-shell"} {
		if _, err := exec.LookPath(name); err == nil {
			return
		}
	}
	t.Skip("there is no Chromium here")
}

// open starts the browser.
func open(t *testing.T, host string) *browser {
	t.Helper()
	b := &browser{t: t, host: host}
	ctx, cancel := chromedp.NewContext(context.Background(), chromedp.WithListener(b.listen))
	t.Cleanup(cancel)
	b.ctx = ctx
	b.do(0, func(ctx context.Context, s *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, s, cdplog.Enable, cdp.Empty{})
		return chromedp.Void{}, err
	})
	return b
}

// tab opens another tab of the same browser, until end.
func (b *browser) tab() (tab *browser, end context.CancelFunc) {
	b.t.Helper()
	ctx, end := chromedp.NewContext(b.ctx)
	tab = &browser{t: b.t, ctx: ctx, host: b.host}
	tab.do(0) // it lives as long as the context that is used first
	return tab, end
}

// listen notes errors on the console, and requests to others.
func (b *browser) listen(e any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch e := e.(type) {
	case *runtime.EventExceptionThrown:
		b.bad = append(b.bad, fmt.Sprintf("exception: %+v", e.ExceptionDetails))
	case *cdplog.EventEntryAdded:
		b.bad = append(b.bad, fmt.Sprintf("console: %+v", e.Entry))
	case *network.EventRequestWillBeSent:
		if !strings.HasPrefix(e.Request.URL, "http://"+b.host+"/") {
			b.bad = append(b.bad, "asked "+e.Request.URL)
		}
	}
}

// patience bounds each wait for a page.
const patience = 30 * time.Second

func (b *browser) do(within time.Duration, actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx := b.ctx
	if within > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, within)
		defer cancel()
	}
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// until waits for an expression to be true on the page, or on the one that comes after it.
func (b *browser) until(expression string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	poll := chromedp.Poll[bool]("!!("+expression+")", chromedp.WithPollingInterval(50*time.Millisecond)) // a tab behind another one draws no frames
	_, err := chromedp.Run(ctx, poll)
	for err != nil && ctx.Err() == nil { // the page was left meanwhile
		time.Sleep(50 * time.Millisecond)
		_, err = chromedp.Run(ctx, poll)
	}
	if err != nil {
		text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		b.t.Fatalf("%s: %v\n%s", expression, err, text)
	}
}

func (b *browser) eval(expression string) string {
	b.t.Helper()
	text, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](expression))
	if err != nil {
		b.t.Fatal(err)
	}
	return text
}

// show sets the size of the page and the scheme of its colours.
func (b *browser) show(width int64, scheme string) {
	b.t.Helper()
	b.do(patience, chromedp.EmulateViewport(width, 900), func(ctx context.Context, s *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, s, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
		return chromedp.Void{}, err
	})
}

// looks checks a page in both schemes and at two widths, and takes its pictures.
func (b *browser) looks(name string) {
	b.t.Helper()
	for _, width := range []int64{1280, 390} {
		for _, scheme := range []string{"light", "dark"} {
			b.show(width, scheme)
			if wide := b.eval("String(document.documentElement.scrollWidth)"); wide != fmt.Sprint(width) {
				b.t.Errorf("%s at %d: the page is %s wide", name, width, wide)
			}
			if bad := b.eval(faults); bad != "" {
				b.t.Errorf("%s, %s: %s", name, scheme, bad)
			}
			if dir := os.Getenv("PARLEY_SCREENSHOTS"); dir != "" {
				picture, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%s-%d.png", name, scheme, width)), picture, 0o644)
				}
				if err != nil {
					b.t.Error(err)
				}
			}
		}
	}
	b.show(1280, "light")
}

// faults lists what a reader with weak eyes, a keyboard or a screen reader would
// stumble over: text of too little contrast, and things without a name.
const faults = `(() => {
  const bad = [];
  const parse = (c) => { const m = c.match(/[\d.]+/g).map(Number); return { rgb: m.slice(0, 3).map((v) => c.startsWith("color(") ? 255 * v : v), a: m[3] ?? 1 }; };
  const ground = (e) => { if (!e) return [255, 255, 255]; const c = parse(getComputedStyle(e).backgroundColor); return c.a === 1 ? c.rgb : ground(e.parentElement).map((v, i) => c.a * c.rgb[i] + (1 - c.a) * v); };
  const light = (rgb) => { const [r, g, b] = rgb.map((v) => (v /= 255) <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4); return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
  for (const e of document.querySelectorAll("body *")) {
    const text = [...e.childNodes].some((n) => n.nodeType === 3 && n.textContent.trim());
    if (!text || !e.getClientRects().length || e.closest(".skip, .hidden")) continue;
    const style = getComputedStyle(e), [a, b] = [light(parse(e instanceof SVGElement ? style.fill : style.color).rgb), light(ground(e))];
    const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
    if (contrast < 4.5) bad.push("contrast " + contrast.toFixed(2) + ": " + e.textContent.trim().slice(0, 40));
  }
  for (const e of document.querySelectorAll("svg, progress")) if (!e.getAttribute("aria-label")) bad.push("no label: " + e.outerHTML.slice(0, 60));
  for (const e of document.querySelectorAll("svg text")) {
    const [text, chart] = [e.getBoundingClientRect(), e.closest("figure").getBoundingClientRect()];
    if (text.left < chart.left || text.right > chart.right) bad.push("cut off: " + e.textContent);
  }
  for (const e of document.querySelectorAll("a, button")) if (!e.textContent.trim()) bad.push("no name: " + e.outerHTML.slice(0, 60));
  for (const e of document.querySelectorAll("img")) if (!e.hasAttribute("alt")) bad.push("no alt: " + e.outerHTML.slice(0, 60));
  for (const e of document.querySelectorAll("[aria-labelledby]")) if (!document.getElementById(e.getAttribute("aria-labelledby"))) bad.push("labelled by nothing: " + e.outerHTML.slice(0, 60));
  const ids = [...document.querySelectorAll("[id]")].map((e) => e.id);
  if (new Set(ids).size !== ids.length) bad.push("an id is there twice");
  if (document.querySelectorAll("h1").length !== 1 || !document.documentElement.lang || !document.querySelector("main")) bad.push("no heading, language or main part");
  return [...new Set(bad)].join("; ");
})()`

// press types on the keyboard, after it has put the focus on an element unless the selector is empty.
func (b *browser) press(selector, keys string) {
	b.t.Helper()
	if selector != "" {
		b.until(fmt.Sprintf(`document.readyState === "complete" && document.querySelector(%q)`, selector))
		b.eval(fmt.Sprintf(`document.querySelector(%q).focus(), ""`, selector))
	}
	b.do(patience, chromedp.KeyEvent(keys))
}

// visit opens a page of the node.
func (b *browser) visit(path string) {
	b.t.Helper()
	b.do(patience, chromedp.Navigate("http://"+b.host+path))
}

// hostile is a column and a class whose name must stay text.
const hostile = "<script>alert('1')</script> \"\u202eשלום"

// hostileJob returns a job whose file, column and class have hostile names.
func hostileJob(t *testing.T) string {
	t.Helper()
	name := `"` + strings.ReplaceAll(hostile, `"`, `""`) + `"`
	rows := name + ",label\n"
	for i := range 300 {
		rows += fmt.Sprintf("%d,%s\n", i%10+i%3, []string{name, "<img src=x onerror=alert(2)>"}[i%10/5])
	}
	path := filepath.Join(t.TempDir(), "<img src=x onerror=alert(3)>'שלום.csv")
	if err := os.WriteFile(path, []byte(rows), 0o644); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf(`{"name": "hostile", "data": %q, "model": {"kind": "logistic", "l2": 0.01}, "output": "hostile"}`, path)
}

// TestPages uses the pages with the keyboard, while a node dies.
func TestPages(t *testing.T) {
	needBrowser(t)
	binary := build(t)
	first := start(t, binary, "coordinator,ps,trainer")
	other := start(t, binary, "ps,trainer", first.Bind)
	doomed := start(t, binary, "trainer", first.Bind)
	b := open(t, other.HTTP)
	b.followJob(submit(t, other, clicks(t, 100000, 0.5)), doomed)

	topics, odd := submit(t, other, news(t)), submit(t, other, hostileJob(t))
	slow, fast := submit(t, other, clicks(t, 2, 0.01)), submit(t, other, clicks(t, 3, 0.5))
	b.visit("/")
	b.until(`document.querySelectorAll(".phase.done").length === 4`)
	b.press("", "/")
	b.press("", "\bhostile") // chromedp types the slash although the page has prevented that
	b.until(`location.search === "?q=hostile" && document.querySelectorAll("#job-table tbody tr").length === 1 && document.activeElement.value === "hostile"`)
	b.checkHostile(odd)

	b.visit("/jobs/" + topics)
	b.until(`document.querySelectorAll(".topics li").length === 3`)
	b.looks("topics")
	b.press("#model", "\r")
	b.until(`document.querySelector("iframe")?.contentDocument.querySelectorAll("circle").length >= 3`)

	b.visit("/")
	b.press("#job-"+slow+" input", " ")
	b.press("#search", fast) // the selection outlasts a search
	b.until(`document.querySelectorAll("#job-table tbody tr").length === 1`)
	b.press("#job-"+fast+" input", " ")
	b.until(`document.getElementById("compare").textContent === "Compare 2"`)
	b.press("#compare", "\r")
	b.until(`location.pathname === "/runs" && [...document.querySelectorAll("tbody th")].some((e) => e.textContent === "optimizer.rate") && document.querySelector("mark")`)
	b.looks("runs")
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.bad) > 0 {
		t.Errorf("the pages did what they should not:\n%s", strings.Join(b.bad, "\n"))
	}
}

// followJob watches a job that runs for long, kills a node, and stops and resumes the job.
func (b *browser) followJob(id string, doomed *agent) {
	b.visit("/")
	b.until(`document.querySelectorAll("tr.live").length === 3 && document.querySelector(".phase.training")`)
	b.press("#job-"+id+" a", "")
	before := b.eval(`document.getElementById("job-table").textContent`)
	b.until(fmt.Sprintf(`document.getElementById("job-table").textContent !== %q`, before))
	b.press("", "\r") // the update has kept the focus
	b.until(`document.querySelectorAll("#curves polyline").length > 2 && document.querySelector(".lanes svg") && /\d/.test(document.querySelector("#left").textContent)`)
	b.until(`document.getElementById("placement").textContent.includes("` + doomed.Node + `")`)
	b.press("#log summary", "\r")
	curves := b.eval(`document.getElementById("curves").innerHTML`)
	b.until(fmt.Sprintf(`document.getElementById("curves").innerHTML !== %q && document.querySelector("details[open]")`, curves))
	b.looks("job")

	doomed.end(syscall.SIGKILL)
	b.until(`document.getElementById("log").textContent.includes("` + doomed.Node + ` was lost") && /was lost.*Recovered at/.test(document.getElementById("failures")?.textContent)`)
	b.eval(`window.confirm = () => true, ""`)
	b.press("#stop", "\r")
	b.until(`document.querySelector("#phase .stopped") && !document.getElementById("stop")`)
	b.press("#resume", "\r")
	b.until(`document.getElementById("job").dataset.job !== "` + id + `" && document.readyState === "complete"`)
	b.until(`document.getElementById("resumes").textContent.includes("` + id + `")`)
	resumed := b.eval(`document.getElementById("job").dataset.job`)
	b.eval(`window.confirm = () => true, ""`)
	b.press("#stop", "\r")
	b.until(`document.querySelector("#phase .stopped")`)
	b.press("#resumes a", "\r")
	b.until(`document.getElementById("resumed")?.textContent.includes("` + resumed + `") && !document.getElementById("resume") && document.readyState === "complete"`)
	// A page that is out of date still has the button.
	b.eval(`actions.append(Object.assign(document.createElement("button"), {id: "resume"})), resume.click(), ""`)
	b.until(`document.getElementById("job").dataset.job === "` + resumed + `"`)

	b.visit("/nodes")
	b.until(`document.getElementById("node-` + doomed.Node + `")?.className === "lost"`)
	b.looks("nodes")
}

// checkHostile goes through the pages of hostileJob, and clones it.
func (b *browser) checkHostile(id string) {
	const harmless = ` && !document.querySelector("main :is(script, img)")`
	b.until(`document.getElementById("job-table").textContent.includes("<img src=x onerror=alert(3)>'שלום.csv")` + harmless)
	b.looks("cluster")
	b.press("#job-"+id+" a", "\r")
	b.until(fmt.Sprintf(`document.querySelector(".matrix")?.textContent.includes(%q) && document.body.textContent.includes("ROC curve")`, hostile) + harmless)
	b.press("#model", "\r")
	b.until(fmt.Sprintf(`document.querySelector(".bars")?.textContent.includes(%q)`, hostile) + harmless)
	b.press("#clone", "\r")
	b.until(`document.getElementById("text")?.value.includes("onerror=alert(3)>")` + harmless)
	pages := b.eval(`String(history.length)`)
	b.press("#text", "\t\r")
	b.until(`document.getElementById("job").dataset.job !== "` + id + `" && document.querySelector("#phase .done") && document.getElementById("download")`)
	// Back does not lead to the form, which would submit the same output again.
	b.until(`history.length === ` + pages)
}
