// What the pages share: requests with the token, the banner, and live updates.
//
// The token is in sessionStorage, and is sent as a header. A cookie would need less code, but browsers send the
// cookies of a host to all of its ports, where somebody else may listen, and also when a page of another site has
// caused the request. sessionStorage is private to this scheme, host and port. localStorage would outlive the browser,
// and be there for whoever listens at the port then.

export const $ = (id) => document.getElementById(id);
export const pause = (ms) => new Promise((over) => setTimeout(over, ms));

const key = "parley-token";
export const token = () => sessionStorage.getItem(key);
export const setToken = (text) => sessionStorage.setItem(key, text);

// Each tab has its own sessionStorage. A new one asks the others for the token, and all log out together.
export const tabs = new BroadcastChannel(key);
tabs.onmessage = ({ data }) => {
  if (data.wanted && token()) tabs.postMessage({ token: token() });
  if (data.token && !token()) setToken(data.token);
  if (data.left && token()) forget();
};

function forget() {
  sessionStorage.removeItem(key);
  location.reload();
}

// ask is fetch with the token, if there is one.
export function ask(path, options = {}) {
  return fetch(path, { ...options, headers: { ...options.headers, ...(token() && { Authorization: `Bearer ${token()}` }) } });
}

// on listens to an event of the element with an id, whether it exists now or appears with an update.
export function on(type, id, listener) {
  document.addEventListener(type, (event) => event.target.id === id && listener(event));
}

// say shows a problem at the top of the page, or nothing.
export function say(text) {
  if ($("banner").textContent === (text ?? "")) return;
  const p = Object.assign(document.createElement("p"), { className: "failure", textContent: text });
  $("banner").replaceChildren(...(text ? [p] : []));
}

// morph makes an element equal to a fresh one by changing only what differs. So the focus, selections, scroll
// positions, open details and what the user has entered all stay. Children with an id are matched by it.
function morph(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeType !== Node.ELEMENT_NODE) return void (old.nodeValue = fresh.nodeValue);
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  const wanted = new Set([...fresh.children].map((child) => child.id));
  for (const child of [...old.children]) if (child.id && !wanted.has(child.id)) child.remove();
  const byID = new Map([...old.children].map((child) => [child.id, child]));
  let at = old.firstChild;
  for (const child of [...fresh.childNodes]) {
    while (child.id && byID.has(child.id) && at && !at.id) [at] = [at.nextSibling, at.remove()];
    const match = child.id ? byID.get(child.id) : at && !at.id && at.nodeName === child.nodeName ? at : null;
    if (match && match === at) at = at.nextSibling;
    else old.insertBefore(match ?? child, at);
    if (match) morph(match, child);
  }
  while (at) [at] = [at.nextSibling, at.remove()];
}

let latest = 0; // of the requests for the page
let outdated = false; // the banner says so

// refresh requests the page again, and applies the differences. If that fails, the page stays and says why.
export async function refresh() {
  const request = ++latest;
  let problem;
  try {
    const reply = await ask(location.href, { signal: AbortSignal.timeout(10000) });
    if (reply.status === 401) return location.reload(); // the token has expired: the login page says so
    const page = new DOMParser().parseFromString(await reply.text(), "text/html");
    if (request !== latest) return;
    problem = $("problem") ? "" : page.getElementById("problem")?.textContent;
    const focused = document.activeElement;
    if (!problem) morph($("main"), page.getElementById("main"));
    document.dispatchEvent(new Event("refreshed"));
    if (focused?.isConnected && focused !== document.activeElement) focused.focus({ preventScroll: true }); // its row has moved
  } catch {
    problem = "The node is not responding.";
  }
  if (problem || outdated) say(problem && `This page is out of date. ${problem}`);
  outdated = Boolean(problem);
}

// keepFresh refreshes a visible page every two seconds, as long as a condition holds.
export async function keepFresh(live = () => true) {
  while (live()) {
    await pause(2000);
    if (!document.hidden) await refresh();
  }
}

on("click", "leave", () => {
  tabs.postMessage({ left: true });
  forget();
});
