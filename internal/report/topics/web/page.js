// The topic browser. It draws the Page of topicpage.go. Text from the data is inserted only as text.
const $ = (id) => document.getElementById(id);
const page = JSON.parse($("data").textContent);
const { topics, terms } = page;
const steps = topics[0].rankings.length - 1;
const labelTerms = 6; // that describe a topic in the list
// topic and term are indexes, or null. matches has the topics that the search found, in the order of the list.
const state = { topic: null, term: null, matches: [], zoom: 1, center: [0, 0], scale: 1 };

function fill(e, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) e[name] = value;
    else e.setAttribute(name, value);
  }
  e.append(...children);
  return e;
}
const html = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);
const svg = (name, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);
const note = (...children) => html("p", { class: "note" }, ...children);

const percent = (x) => (100 * x).toPrecision(x >= 0.1 ? 3 : 2) + "%";
const signed = (x) => (x < 0 ? "−" : "+") + Math.abs(x).toFixed(3);
const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
const signClass = (x) => (x < 0 ? "negative" : "positive");
const fold = (text) => text.normalize("NFKC").toLowerCase();
const nameOf = (entry) => terms[entry.t].name;
const ranking = (k) => topics[k].rankings[Math.round($("lambda").value * steps)].map((i) => topics[k].terms[i]);
const labelOf = (entries) => entries.slice(0, labelTerms).map((e) => (e.w < 0 ? "−\u2060" : "") + `\u2068${nameOf(e)}\u2069`).join(", ");

// ---- the list of topics

const folded = terms.map((t) => fold(t.name));

// search returns a topic's terms with the matching ones first, or null unless each word matches one.
function search(k, words) {
  const hits = [];
  for (const word of words) {
    if (word === String(k)) continue;
    const matching = topics[k].terms.filter((e) => folded[e.t].includes(word));
    if (!matching.length) return null;
    hits.push(matching.find((e) => folded[e.t] === word) ?? matching.reduce((a, b) => (b.p > a.p ? b : a)));
  }
  return [...new Set([...hits, ...ranking(k).slice(0, labelTerms)])];
}

function drawList() {
  const query = fold($("search").value).trim(), words = query.split(/\s+/).filter(Boolean);
  const key = { share: (k) => -topics[k].share, number: (k) => k, NPMI: (k) => -(topics[k].npmi ?? -2) }[$("order").value];
  const rows = topics.map((_, k) => ({ k, entries: search(k, words) })).filter((row) => row.entries);
  rows.sort((a, b) => (String(b.k) === query) - (String(a.k) === query) || key(a.k) - key(b.k));
  state.matches = rows.map((row) => row.k);
  const figure = (t) => ($("order").value === "NPMI" ? t.npmi?.toFixed(2) ?? "" : percent(t.share));
  $("topics").replaceChildren(...rows.map(({ k, entries }) =>
    html("li", { id: `topic-${k}`, role: "option", "aria-selected": k === state.topic, onclick: () => selectTopic(k) },
      html("b", {}, k), html("span", {}, labelOf(entries) || "(no terms)"), html("span", { class: "note" }, figure(topics[k])))));
  $("found").textContent = (words.length ? `${rows.length} of ` : "") + count(topics.length, "topic");
}

function markSelectedRow() {
  const list = $("topics"), row = $(`topic-${state.topic}`);
  list.querySelector("[aria-selected=true]")?.setAttribute("aria-selected", false);
  list.removeAttribute("aria-activedescendant");
  if (!row) return;
  row.setAttribute("aria-selected", true);
  list.setAttribute("aria-activedescendant", row.id);
  list.scrollTop = Math.min(row.offsetTop, Math.max(list.scrollTop, row.offsetTop + row.offsetHeight - list.clientHeight));
}

// ---- the map

const extent = [0, 1].map((axis) => {
  const values = topics.map((t) => t.at[axis]), low = Math.min(...values), high = Math.max(...values);
  return { middle: (low + high) / 2, size: high - low || 1e-9 };
});

// layout returns the circles in pixels, largest first. Both axes have the same scale, so that distances compare.
function layout(width, height) {
  const term = terms[state.term], side = Math.min(width, height);
  const shares = term ? new Map(term.topics.map((k, i) => [k, term.shares[i]])) : new Map(topics.map((t, k) => [k, t.share]));
  const largest = Math.max(...[...shares.values()].map(Math.abs), 1e-9);
  const unit = side * Math.min(0.21, 0.08 / Math.sqrt(largest)), margin = 0.08 * side + 2;
  state.scale = state.zoom * Math.min((width - 2 * margin) / extent[0].size, (height - 2 * margin) / extent[1].size);
  const x = (v) => width / 2 + (v - state.center[0]) * state.scale, y = (v) => height / 2 - (v - state.center[1]) * state.scale;
  const circles = topics.map((t, k) => {
    const share = shares.get(k) ?? 0;
    return { k, share, x: x(t.at[0]), y: y(t.at[1]), r: Math.max(2.5, unit * Math.sqrt(Math.abs(share))) };
  });
  return { circles: circles.sort((a, b) => b.r - a.r), origin: [x(0), y(0)] };
}

function drawMap() {
  const map = $("map"), { width, height } = map.getBoundingClientRect(), { circles, origin } = layout(width, height);
  const matches = new Set(state.matches), selected = circles.filter((c) => c.k === state.topic);
  const faint = (c) => c.k !== state.topic && (!matches.has(c.k) || (state.term !== null && !c.share));
  const labelled = [];
  for (const c of [...selected, ...circles]) {
    const room = (o) => 3.5 * `${c.k}${o.k}`.length + 2;
    const wanted = c.k === state.topic || (!faint(c) && (c.r * Math.sqrt(state.zoom) >= 6 || matches.size <= 60));
    if (wanted && !labelled.some((o) => Math.abs(o.x - c.x) < room(o) && Math.abs(o.y - c.y) < 11)) labelled.push(c);
  }
  const look = (c) => [c.k === state.topic && "selected", faint(c) && "faint", state.term !== null && c.share && signClass(c.share)].filter(Boolean).join(" ");
  map.replaceChildren(
    svg("line", { x1: 0, x2: width, y1: origin[1], y2: origin[1] }), svg("line", { y1: 0, y2: height, x1: origin[0], x2: origin[0] }),
    ...circles.map((c) => svg("circle", { cx: c.x, cy: c.y, r: c.r, class: look(c), "data-topic": c.k })),
    ...selected.filter((c) => c.r < 10).map((c) => svg("circle", { cx: c.x, cy: c.y, r: 13, class: "ring" })),
    ...labelled.map((c) => svg("text", { x: c.x, y: c.y, class: look(c) }, c.k)));
  map.classList.toggle("zoomed", state.zoom > 1);
  $("zoom-out").disabled = state.zoom === 1;
  $("map-note").textContent = `Close topics use similar terms (Jensen-Shannon divergence${page.signed ? " of the squared weights" : ""}). ` +
    (state.term === null ? `Area is the topic's share${page.signed ? " of the squared singular values" : ""}.` : "Area is the topic's share of the selected term.");
}

function zoom(factor) {
  state.zoom = Math.min(Math.max(state.zoom * factor, 1), 256);
  if (state.zoom === 1) state.center = extent.map((e) => e.middle);
  else if (factor > 1 && state.topic !== null) state.center = topics[state.topic].at;
  drawMap();
}

// press follows a pointer on the map: a drag moves a zoomed map, and a click selects a topic.
function press(down) {
  if (down.button !== 0) return;
  const map = $("map"), from = state.center, topic = down.target.dataset.topic;
  let dragged = false;
  map.setPointerCapture(down.pointerId);
  map.onpointermove = (e) => {
    const dx = e.clientX - down.clientX, dy = e.clientY - down.clientY;
    dragged ||= Math.hypot(dx, dy) > 4;
    if (!dragged || state.zoom === 1) return;
    state.center = [from[0] - dx / state.scale, from[1] + dy / state.scale];
    drawMap();
  };
  map.onpointerup = map.onpointercancel = (e) => {
    map.onpointermove = map.onpointerup = map.onpointercancel = null;
    if (!dragged && e.type === "pointerup" && topic !== undefined) selectTopic(Number(topic));
  };
}

// ---- the scree plot

const { scree } = page;
const runningSums = [];
for (const share of scree?.explained ?? []) runningSums.push(share + (runningSums.at(-1) ?? 0));

const screeLabel = (k) => `Topic ${k}: σ = ${scree.values[k]}` +
  (scree.explained ? `, explains ${percent(scree.explained[k])}, cumulative ${percent(runningSums[k])}` : "");

// roundStep returns the least number of the form 1, 2 or 5 times a power of ten that is at least x.
const roundStep = (x) => [1, 2, 5, 10].map((m) => m * 10 ** Math.floor(Math.log10(x))).find((step) => step >= x);

function screeNote() {
  if (!scree.explained) return "Bars are the singular values. The share of the data that they explain is unknown, as it is after an update.";
  const enough = runningSums.findIndex((sum) => sum >= 0.95) + 1;
  return `Bars are each topic's share of the ${scree.centered ? "variance" : "squared norm"} of the training data (left axis). ` +
    `The line is their running sum (right axis), which ${enough ? `reaches 95% with ${count(enough, "topic")} and ` : ""}ends at ${percent(runningSums.at(-1))}.`;
}

function drawScree() {
  if (!scree) return;
  const { width, height } = $("scree").getBoundingClientRect(), side = 52, top = 10, bottom = height - 22, ticks = 5;
  const bars = scree.explained ?? scree.values, pitch = Math.max(width - 2 * side, 1) / bars.length;
  const axisEnd = (values) => ticks * roundStep(Math.fround(Math.max(...values, 1e-30)) / ticks);
  const barEnd = axisEnd(bars), sumEnd = axisEnd(runningSums);
  const x = (k) => side + (k + 0.5) * pitch, y = (part) => bottom - part * (bottom - top);
  const tick = (v) => (scree.explained ? `${Number((100 * v).toPrecision(3))}%` : v.toLocaleString("en", { notation: "compact" }));
  const grid = Array.from({ length: ticks + 1 }, (_, i) => i / ticks).flatMap((part) => [
    svg("line", { x1: side, x2: width - side, y1: y(part), y2: y(part) }),
    svg("text", { x: side - 6, y: y(part), "text-anchor": "end" }, tick(part * barEnd)),
    scree.explained ? svg("text", { x: width - side + 6, y: y(part), class: "sum" }, tick(part * sumEnd)) : ""]);
  const labelEvery = roundStep(Math.max(1, 36 / pitch));
  const columns = bars.map((value, k) => svg("g", { class: k === state.topic ? "selected" : "", onclick: () => selectTopic(k) },
    svg("title", {}, screeLabel(k)),
    svg("rect", { x: x(k - 0.5), width: pitch, y: top, height: bottom - top, class: "column" }),
    svg("rect", { x: x(k - 0.4), width: 0.8 * pitch, y: y(value / barEnd), height: bottom - y(value / barEnd) }),
    k % labelEvery ? "" : svg("text", { x: x(k), y: bottom + 12, "text-anchor": "middle" }, k)));
  $("scree").replaceChildren(...grid, ...columns, svg("polyline", { points: runningSums.map((sum, k) => [x(k), y(sum / sumEnd)]).join(" ") }));
  $("scree-value").textContent = state.topic === null ? "" : screeLabel(state.topic);
  $("scree-note").textContent = screeNote();
}

// ---- terms

function termRow(entry, largest) {
  const term = terms[entry.t], inTopic = entry.p !== undefined;
  const length = page.signed ? Math.sqrt : (x) => x; // the probabilities of lsi are squared weights
  const bar = (look, p) => html("i", { class: look, style: `width: ${100 * length(p / largest)}%` });
  const figure = !inTopic ? percent(term.p) : page.signed ? signed(entry.w) : percent(entry.w);
  const title = `${term.name}: ${percent(term.p)} overall` + (inTopic ? `, of which ${percent(Math.min(entry.p / term.p, 1))} in this topic` : "");
  return html("button", { title, tabindex: -1, "data-term": entry.t, onclick: () => selectTerm(entry.t === state.term ? null : entry.t) },
    html("span", { class: "name" }, html("bdi", {}, term.name)),
    html("span", { class: "track" }, bar("overall", term.p), inTopic ? bar(signClass(entry.w), entry.p) : ""),
    html("span", { class: "note" }, figure));
}

function drawTerms() {
  const topic = topics[state.topic], entries = topic ? ranking(state.topic) : page.salient.map((t) => ({ t }));
  const largest = Math.max(...entries.map((e) => terms[e.t].p));
  $("terms").replaceChildren(...(entries.length ? entries.map((e) => termRow(e, largest)) : [note("All weights are 0.")]));
  $("terms-title").textContent = !topic ? "Most salient terms" :
    `Topic ${state.topic} · ${percent(topic.share)}` + (topic.npmi === undefined ? "" : ` · NPMI ${topic.npmi.toFixed(2)}`);
  const inTopic = !topic ? [] : page.signed ? [["positive", "positive"], ["negative", "negative"]] : [["positive", "in this topic"]];
  const overall = page.signed ? "norm over all topics" : page.kind === "lda" ? "overall frequency" : "overall weight";
  $("legend").replaceChildren(...[...inTopic, ["overall", overall]].map(([look, text]) => html("span", {}, html("i", { class: look }), text)));
  $("lambda-value").textContent = Number($("lambda").value).toFixed(2);
  markSelectedTerm();
}

// markSelectedTerm also makes one term the chart's only tab stop.
function markSelectedTerm() {
  const rows = [...$("terms").querySelectorAll("button")], selected = rows.find((row) => Number(row.dataset.term) === state.term);
  for (const row of rows) fill(row, { "aria-pressed": row === selected, tabindex: row === (selected ?? rows[0]) ? 0 : -1 }, []);
  $("clear").disabled = state.topic === null && state.term === null;
}

function drawTermTopics() {
  const term = terms[state.term];
  if (!term) return $("term").replaceChildren(note("Select a term to see its topics."));
  const rest = 1 - term.shares.reduce((sum, share) => sum + Math.abs(share), 0);
  $("term").replaceChildren(html("h3", {}, "Topics of “", html("bdi", {}, term.name), "”"),
    ...term.topics.map((k, i) => html("button", { title: labelOf(ranking(k)), onclick: () => selectTopic(k) },
      html("b", {}, `#${k}`), ` ${percent(Math.abs(term.shares[i]))}${term.shares[i] < 0 ? " (−)" : ""}`)),
    rest > 0.005 ? html("span", { class: "note" }, ` others\u00a0${percent(rest)}`) : "");
}

// ---- example documents

// highlight marks some terms in a text: whole words, except in scripts that are written without spaces.
function highlight(text, names) {
  if (!names.length) return [text];
  const unspaced = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}]/u;
  const pattern = (name) => {
    const literal = name.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
    return unspaced.test(name) ? literal : `(?<![\\p{L}\\p{N}])${literal}(?![\\p{L}\\p{N}])`;
  };
  const alternatives = [...names].sort((a, b) => b.length - a.length).map(pattern);
  return text.split(new RegExp(`(${alternatives.join("|")})`, "iu")).map((part, i) => (i % 2 ? html("mark", {}, part) : part));
}

function exampleList(examples, sign) {
  const names = ranking(state.topic).filter((e) => e.w * sign > 0).map(nameOf).filter(Boolean);
  const score = (x) => (page.kind === "lda" ? `${percent(x)} in this topic` : page.signed ? `cosine ${signed(x)}` : `score ${x.toFixed(2)}`);
  return html("ol", {}, ...examples.map((e) => html("li", {},
    note(html("b", {}, `Row ${e.row}`), ` · ${score(e.score)}`),
    html("p", { dir: "auto" }, e.text ? "" : html("span", { class: "note" }, "Top terms: "), ...highlight(e.text ?? e.terms.join(", "), names)))));
}

function exampleParts() {
  if (!page.documents) {
    return [note("A model does not store its documents. To get examples and topic coherence, run ", html("code", {}, "parley topics MODEL --corpus DOCUMENTS --html FILE"), ".")];
  }
  if (state.topic === null) return [note("Select a topic to see its most typical documents.")];
  const parts = topics[state.topic].examples.flatMap((examples, side) =>
    !examples ? [] : [page.signed ? html("h3", {}, side ? "Negative side" : "Positive side") : "", exampleList(examples, side ? -1 : 1)]);
  return parts.length ? parts : [note("No document of the corpus has this topic.")];
}

const drawExamples = () => $("examples").replaceChildren(...exampleParts());

// ---- selection and events

function selectTopic(k) {
  state.topic = k;
  if (k !== null && state.zoom > 1) state.center = topics[k].at;
  markSelectedRow();
  drawTerms();
  drawMap();
  drawScree();
  drawExamples();
}

function selectTerm(t) {
  state.term = t;
  markSelectedTerm();
  drawTermTopics();
  drawMap();
}

function redraw() {
  drawList();
  markSelectedRow();
  drawTerms();
  drawTermTopics();
  drawMap();
  drawExamples();
}

// arrowKeys calls move with the item that a navigation key leads to.
function arrowKeys(event, items, current, move) {
  const at = items.indexOf(current);
  const to = { ArrowDown: at + 1, ArrowUp: at - 1, PageDown: at + 10, PageUp: at - 10, Home: 0, End: items.length - 1 }[event.key];
  if (to === undefined || !items.length) return;
  event.preventDefault();
  move(items[Math.min(Math.max(to, 0), items.length - 1)]);
}

$("topics").onkeydown = (e) => arrowKeys(e, state.matches, state.topic, selectTopic);
$("terms").onkeydown = (e) => arrowKeys(e, [...$("terms").querySelectorAll("button")], e.target, (row) => {
  e.target.tabIndex = -1;
  row.tabIndex = 0;
  row.focus();
});
$("search").onkeydown = (e) => {
  if (e.isComposing || !["Enter", "ArrowDown"].includes(e.key) || !state.matches.length) return;
  e.preventDefault();
  selectTopic(state.matches[0]);
  $("topics").focus();
};
document.onkeydown = (e) => {
  if (e.target === $("search") || e.ctrlKey || e.metaKey) return;
  if (e.key === "/") {
    e.preventDefault();
    $("search").select();
    $("search").focus();
  } else if (e.key === "Escape") {
    if (state.term !== null) selectTerm(null);
    else selectTopic(null);
  }
};
$("search").oninput = $("order").onchange = $("lambda").onchange = redraw;
$("lambda").oninput = drawTerms; // a long list is too slow to follow a drag
$("clear").onclick = () => {
  selectTerm(null);
  selectTopic(null);
};
$("zoom-in").onclick = () => zoom(2);
$("zoom-out").onclick = () => zoom(0.5);
$("map").onpointerdown = press;
$("map").onpointerover = ({ target }) => {
  const k = target.dataset.topic;
  if (k !== undefined) target.replaceChildren(svg("title", {}, `Topic ${k}: ${labelOf(ranking(k))}`));
};

$("lambda").step = 1 / steps;
if (topics.some((t) => t.npmi !== undefined)) $("order").append(html("option", {}, "NPMI"));
$("summary").textContent = [page.kind.toUpperCase(), count(topics.length, "topic"), count(page.vocabulary, "term"),
  page.documents && `examples from ${count(page.documents, "document")}`].filter(Boolean).join(" · ");
state.center = extent.map((e) => e.middle);
if (topics.length === 1) state.topic = 0;
redraw();
new ResizeObserver(drawMap).observe($("map"));
$("scree-card").hidden = !scree;
new ResizeObserver(drawScree).observe($("scree"));
