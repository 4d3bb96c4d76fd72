// The login page. A browser cannot send a token when it opens a page, so the node responds with this one. It requests
// the same address again with the token, and shows the response in its own place.
import { $, ask, pause, say, setToken, tabs, token } from "./shared.js";

async function show(reply) {
  if (!reply.headers.get("Content-Type").startsWith("text/html")) {
    const text = document.createElement("pre");
    document.body.replaceChildren(text);
    const reader = reply.body.pipeThrough(new TextDecoderStream()).getReader(); // an event stream may go on for long
    for (let piece; !(piece = await reader.read().catch(() => ({ done: true }))).done; ) text.append(piece.value);
    return;
  }
  const page = new DOMParser().parseFromString(await reply.text(), "text/html");
  document.title = page.title;
  const scripts = [...page.querySelectorAll("head script[src]")].map((script) => script.getAttribute("src"));
  document.body = page.body;
  for (const script of scripts) await import(script);
}

// nextToken waits until the user has entered a token, or another tab has sent one, which a busy tab may do late.
async function nextToken() {
  const waiting = new AbortController();
  await new Promise((given) => {
    $("enter").addEventListener("submit", (event) => {
      event.preventDefault();
      setToken($("token").value.trim());
      given();
    }, { signal: waiting.signal });
    tabs.addEventListener("message", ({ data }) => data.token && given(), { signal: waiting.signal }); // shared.js has stored it
  });
  waiting.abort();
}

async function enter() {
  if (!token()) {
    tabs.postMessage({ wanted: true });
    await pause(100); // for the other tabs to respond
  }
  for (;;) {
    if (token()) {
      const reply = await ask(location.href).catch(() => null);
      if (reply && reply.status !== 401) return show(reply);
      say(reply ? (await reply.json()).detail : "The node is not responding.");
    }
    $("enter").hidden = false;
    $("token").focus();
    await nextToken();
  }
}

enter();
