// The page on which a person tries a row. It uses the same routes as programs do.

const $ = (id) => document.getElementById(id);
const examples = { libsvm: "3:0.5 7:1", vw: "| price:0.5 red", time: "2024-01-31 07:05", "h:m:s": "18:34", number: "1", list: "a, b, c", text: "The team won the game, and the government announced a new space program." };
let details = {};

// What the page does with a model, by the first of these outputs that the model has.
const tasks = [
  {
    signature: "recommendations", action: "Recommend", heading: "Recommendations", show: showRecommendations,
    hint: "Give a user, or recent items. For similar items, fill in like and leave the user empty.",
  },
  {
    signature: "similar", action: "Search", heading: "Similar documents", show: showSearch,
    hint: "The documents are ranked by the cosine of their topics with those of this row.",
  },
  {
    signature: "prediction", action: "Predict", heading: "Prediction", show: showPrediction,
    hint: "The fields start with an example row. An empty field is a missing value.",
  },
];
const namedTask = { ...tasks.at(-1), heading: "Outputs", show: showOutputs };
const taskOf = (model) => model.outputs ? namedTask : tasks.find((task) => model.signatures.includes(task.signature));

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function say(id, text) {
  $(id).textContent = text ?? "";
  $(id).hidden = !text;
}

// keepDigits leaves a long id as text, since a number of JavaScript would lose its last digits.
function keepDigits(key, value, context) {
  return Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value;
}

async function ask(path, body) {
  const headers = $("token").value ? { Authorization: `Bearer ${$("token").value.trim()}` } : {};
  const request = new Request(path, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  const response = await fetch(request).catch(() => null);
  if (!response?.headers.get("Content-Type")?.includes("json")) { // any other answer is a proxy's
    const status = response ? ` (status ${response.status})` : "";
    throw new Error(`The server is not responding${status}. Check that parley serve is running, and try again.`);
  }
  $("enter").hidden = response.status !== 401;
  const answer = JSON.parse(await response.text(), body?.signature_name === "similar" ? keepDigits : undefined);
  if (!response.ok) throw new Error(answer.error);
  return { ...answer, headers: response.headers };
}

// unseenIn says which fields of a row the model was not trained on, according to the headers of its answer.
function unseenIn(headers, row, task) {
  const fields = (header) => (headers.get(header)?.split(", ") ?? []).map(decodeURIComponent);
  const subject = (name) => {
    if (Array.isArray(row[name])) return `some of the ${name}`;
    return row[name] ? `${name} "${row[name]}"` : `an empty ${name}`;
  };
  const unknown = fields("Parley-Unseen").map(subject);
  const effect = task.signature === "recommendations"
    ? "It ignores what it does not know, and lists the most popular items if nothing is left."
    : "The answer is that for an unknown category.";
  const sentences = unknown.length ? [`The model does not know ${unknown.join(", ")}: check the spelling. ${effect}`] : [];
  const far = fields("Parley-Out-Of-Range").map((name) => `The training data had nothing near ${subject(name)}.`);
  return [...sentences, ...far].join(" ");
}

// handle returns a listener that shows what goes wrong in an action.
function handle(action) {
  return async (event) => {
    event?.preventDefault();
    try {
      await action();
      say("failure");
    } catch (error) {
      $("result").hidden = true;
      say("failure", error.message);
      $("failure").scrollIntoView({ block: "nearest" });
    }
  };
}

async function listModels() {
  const catalog = await ask("v1/models");
  details = catalog.details;
  $("model").replaceChildren(...catalog.models.map((name) => new Option(name, name)));
  showModel();
}

function describe(model) {
  const { corpus } = model;
  const published = model.published_version ? `, published as number ${model.published_version}` : "";
  say("about", `Version ${model.version}${published}, kind ${model.kind}. It predicts ${model.answers}.`);
  say("refused", model.refused && `A newer model was rejected: ${model.refused}`);
  say("corpus", corpus && `It searches ${corpus.documents.toLocaleString("en")} documents of ${corpus.path}, ` +
    `which were read at ${new Date(corpus.read_at).toLocaleString()}.` +
    (corpus.unsearchable ? ` ${corpus.unsearchable.toLocaleString("en")} of them have no term that the model knows.` : ""));
  say("stale", corpus?.refused && `The corpus has changed since then, and cannot be read: ${corpus.refused}`);
}

function showModel() {
  const model = details[$("model").value];
  const documents = model.inputs.some((input) => input.type === "text");
  describe(model);
  $("fields").replaceChildren(...model.inputs.filter((input) => !documents || input.type !== "libsvm").map(field));
  $("filter").hidden = !model.corpus?.columns.length;
  $("where").value = "";
  say("kept", model.corpus && `over ${model.corpus.columns.join(", ")}`);
  say("hint", taskOf(model).hint);
  say("predict", taskOf(model).action);
  $("row").hidden = false;
  $("result").hidden = true;
}

function field(input, i) {
  const long = ["text", "libsvm", "vw"].includes(input.type);
  const control = element(long ? "textarea" : "input", { input, id: `field-${i}`, placeholder: examples[input.written] ?? examples[input.type] ?? "" });
  if (input.type === "list" && !input.optional) control.placeholder = input.examples?.slice(0, 3).join(", ") ?? "1, 2, 3";
  control.value = input.typical ?? (input.optional ? "" : (input.examples?.[0] ?? control.placeholder));
  const known = element("datalist", { id: `known-${i}` }, ...(input.examples ?? []).map((name) => new Option(name)));
  control.setAttribute("list", known.id);
  return element("label", {}, `${input.name} `, element("small", {}, input.type), control, known);
}

function readRow(model) {
  const needed = (input) => !input.optional && taskOf(model).signature !== "recommendations";
  const given = [...$("fields").querySelectorAll("input, textarea")].filter((control) => control.value || needed(control.input));
  const listOf = (text) => (text ? text.split(",").map((each) => each.trim()) : []);
  const valueOf = ({ input, value }) => (input.type === "list" ? listOf(value) : value || null);
  return Object.fromEntries(given.map((control) => [control.input.name, valueOf(control)]));
}

// fill makes a table whose rows end in a number, with a bar for it.
function fill(id, heads, rows) {
  const largest = Math.max(...rows.map((row) => Math.abs(row.at(-1)))) || 1;
  const shown = (cell) => (typeof cell === "number" ? String(Number(cell.toPrecision(4))) : cell);
  const classOf = (column) => (typeof rows[0]?.[column] === "string" ? "text" : "");
  const lines = rows.map((row) => {
    const bar = element("div", { className: row.at(-1) < 0 ? "bar negative" : "bar" });
    bar.style.width = `${(100 * Math.abs(row.at(-1))) / largest}%`;
    return element("tr", {}, ...[...row, bar].map((cell, column) => element("td", { className: classOf(column) }, shown(cell))));
  });
  $(id).replaceChildren(element("tr", {}, ...heads.map((head, column) => element("th", { className: classOf(column) }, head))), ...lines);
  $(id).hidden = rows.length === 0;
}

// showMore lists the probabilities or the topics, whichever the model has.
async function showMore(model, prediction, answerOf) {
  const top = (rows) => rows.sort((a, b) => Math.abs(b[1]) - Math.abs(a[1])).slice(0, 10);
  if (model.signatures.includes("probabilities")) {
    fill("more", ["class", "probability"], top(Object.entries((await answerOf("probabilities")).probabilities)));
  } else {
    fill("more", ["topic", "value"], Array.isArray(prediction) ? top(Object.entries(prediction)) : []);
  }
}

// valuesOf returns the column of values for some features. The model's own values may be standardized, so it has what
// was entered, and nothing for a derived feature. Only if no field is a feature, as with texts, does it have those.
function valuesOf(features, row) {
  const entered = (f) => f.category ?? (Object.hasOwn(row, f.feature) ? String(row[f.feature] ?? "(missing)") : "");
  return features.some(entered) ? { head: "input", of: entered } : { head: "encoded value", of: (f) => f.value };
}

function showEffects({ of, value, expected, features }, row) {
  const values = valuesOf(features, row);
  if (expected !== undefined) {
    say("explained", `The SHAP values of all features take ${of} from ${expected.toPrecision(4)}, as for an average row, to ${value.toPrecision(4)}.`);
    const rows = features.map((f) => [f.feature, values.of(f), f.contribution]);
    fill("effects", ["feature", values.head, "SHAP value"], rows);
    return;
  }
  say("explained", features.length ? `The effect is what a feature adds to ${of}, compared with the same row without it. The contribution is that of parley predict --explain.` : "The row has no feature that the model knows.");
  const rows = features.map((f) => [f.feature, values.of(f), f.effect, f.contribution]);
  fill("effects", ["feature", values.head, "effect", "contribution"], rows);
}

async function showPrediction(model, answerOf, row) {
  const { prediction, ...explanation } = await answerOf("explanation");
  await showMore(model, prediction, answerOf);
  say("answer", Array.isArray(prediction) ? model.answers : String(prediction));
  showEffects(explanation, row);
}

// showOutputs lists the named outputs of a custom model, and the first elements of its arrays.
async function showOutputs(model, answerOf) {
  const most = 32;
  const answer = await answerOf("prediction");
  const cut = model.outputs.filter(({ name }) => [answer[name]].flat(Infinity).length > most).map(({ name }) => name);
  const linesOf = ({ name, shape }) =>
    [answer[name]].flat(Infinity).slice(0, most).map((value, i) => [shape?.length ? `${name}.${i}` : name, value]);
  fill("more", ["output", "value"], model.outputs.flatMap(linesOf));
  say("answer", cut.length ? `Only the first ${most} values of ${cut.join(", ")} are shown.` : "");
}

async function showRecommendations(model, answerOf) {
  const items = await answerOf("recommendations");
  fill("more", ["item", "score"], items.map(({ item, score }) => [item, score]));
  say("answer", items.length ? "" : "No item is left to recommend.");
}

async function showSearch(model, answerOf) {
  const longest = 200; // characters of a cell, since a kept column may be the whole text
  const shown = (value) => (String(value ?? "").length > longest ? `${String(value).slice(0, longest)}…` : String(value ?? ""));
  const columns = ["row", ...model.corpus.columns];
  const hits = await answerOf("similar");
  fill("more", [...columns, "cosine"], hits.map((hit) => [...columns.map((name) => shown(hit[name])), hit.cosine]));
  say("answer", hits.length ? "" : "No document matches, or the model knows none of these words.");
}

async function predict() {
  const name = $("model").value;
  const path = `v1/models/${encodeURIComponent(name)}:predict`;
  const model = (await ask("v1/models")).details[name];
  const task = taskOf(model);
  const instances = [readRow(model)];
  const filter = $("where").value.trim() ? { where: $("where").value } : {};
  const params = { top: 15, ...filter };
  const answerOf = async (signature_name) => {
    const { predictions, headers } = await ask(path, { instances, signature_name, params });
    say("unseen", unseenIn(headers, instances[0], task));
    return predictions[0];
  };
  describe(model);
  await task.show(model, answerOf, instances[0]);
  say("heading", task.heading);
  $("contributions").hidden = task.show !== showPrediction;
  const token = $("token").value ? ` -H "Authorization: Bearer $TOKEN"` : "";
  const listed = { similar: { params: { similar: true, ...params } }, recommendations: { params } };
  const body = { instances, ...listed[task.signature] };
  say("command", `curl ${new URL(path, location)}${token} -d '${JSON.stringify(body).replaceAll("'", "'\\''")}'`);
  $("result").hidden = false;
  $("result").scrollIntoView({ block: "nearest" });
}

$("enter").addEventListener("submit", handle(listModels));
$("model").addEventListener("change", handle(showModel));
$("row").addEventListener("submit", handle(predict));
handle(listModels)();
