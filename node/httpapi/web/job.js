// The pages of a job. Their buttons call the REST API, so they have its rights and its checks.
import { $, ask, keepFresh, on, refresh, say, token } from "./shared.js";

const id = () => $("job").dataset.job;

// call makes a request, and returns its response if it has succeeded. Otherwise it shows why not.
async function call(path, options) {
  const reply = await ask(path, options).catch(() => null);
  if (reply?.ok) return say(), reply;
  say(reply ? (await reply.json()).detail : "The node is not responding.");
}

// start submits a job and opens its page. That replaces this one in the history, so Back leads to no used form.
async function start(button, path, headers, body) {
  button.disabled = true;
  const reply = await call(path, { method: "POST", headers, body });
  if (reply) location.replace(`/jobs/${(await reply.json()).job}`);
  button.disabled = false;
}

const json = { "Content-Type": "application/json" };

on("click", "stop", async ({ target }) => {
  const effect = "now" in target.dataset
    ? "The work since its last checkpoint is lost."
    : "It writes a final checkpoint first.";
  if (!confirm(`Stop job ${id()}? ${effect}`)) return;
  if (!(await call(`/v1/jobs/${id()}/stop`, { method: "POST", headers: json, body: '{"reason": "requested from the web page"}' }))) return;
  if ("live" in $("job").dataset) refresh();
  else location.href = `/jobs/${id()}`;
});

// With the key, a page that is out of date opens the job that has resumed this one, and starts no other.
on("click", "resume", ({ target }) => {
  start(target, `/v1/jobs/${id()}/resume`, { ...json, "Idempotency-Key": `resume:${id()}` }, "{}");
});

on("submit", "submit", (event) => {
  event.preventDefault();
  start(event.target.querySelector("button"), "/v1/jobs", { "Content-Type": "application/yaml", "Idempotency-Key": event.target.dataset.run }, $("text").value);
});

// A link cannot send a token, so with one the model passes through a blob.
document.addEventListener("click", async (event) => {
  if (!event.target.matches("a[download]") || !token()) return;
  event.preventDefault();
  const reply = await call(event.target.href);
  const blob = await reply?.blob().catch(() => say("The download was interrupted. For a large model use parley job fetch."));
  if (!blob) return;
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download: event.target.download });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60000);
});

keepFresh(() => $("problem") || "live" in $("job").dataset);
