// The page on which a person tries a row. It uses the same routes as programs do.

const $ = (id) => document.getElementById(id);
const examples = { libsvm: "3:0.5 7:1", vw: "| price:0.5 red", time: "2024-01-31 07:05", "h:m:s": "18:34", number: "1", list: "separated by commas", text: "The team won the game, and the government announced a new space program." };
let details = {};

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function say(id, text) {
  $(id).textContent = text ?? "";
  $(id).hidden = !text;
}

async function ask(path, body) {
  const headers = $("token").value ? { Authorization: `Bearer ${$("token").value.trim()}` } : {};
  const response = await fetch(path, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  $("enter").hidden = response.status !== 401;
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.error);
  return answer;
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
  say("about", `Version ${model.version}, kind ${model.kind}. It predicts ${model.answers}.`);
  say("refused", model.refused && `A newer model was rejected: ${model.refused}`);
}

function showModel() {
  const model = details[$("model").value];
  const documents = model.inputs.some((input) => input.type === "text");
  describe(model);
  $("fields").replaceChildren(...model.inputs.filter((input) => !documents || input.type !== "libsvm").map(field));
  $("row").hidden = false;
  $("result").hidden = true;
}

function field(input, i) {
  const long = ["text", "libsvm", "vw"].includes(input.type);
  const control = element(long ? "textarea" : "input", { input, id: `field-${i}`, placeholder: examples[input.written] ?? examples[input.type] ?? "" });
  control.value = input.typical ?? (input.optional ? "" : (input.examples?.[0] ?? control.placeholder));
  const known = element("datalist", { id: `known-${i}` }, ...(input.examples ?? []).map((name) => new Option(name)));
  control.setAttribute("list", known.id);
  return element("label", {}, `${input.name} `, element("small", {}, input.type), control, known);
}

function readRow() {
  const given = [...$("fields").querySelectorAll("input, textarea")].filter((control) => control.value || !control.input.optional);
  const valueOf = ({ input, value }) => (input.type === "list" ? value.split(",").map((each) => each.trim()) : value || null);
  return Object.fromEntries(given.map((control) => [control.input.name, valueOf(control)]));
}

// fill makes a table whose rows end in a number, with a bar for it.
function fill(id, heads, rows) {
  const largest = Math.max(...rows.map((row) => Math.abs(row.at(-1)))) || 1;
  const shown = (cell) => (typeof cell === "number" ? String(Number(cell.toPrecision(4))) : cell);
  const lines = rows.map((row) => {
    const bar = element("div", { className: row.at(-1) < 0 ? "bar negative" : "bar" });
    bar.style.width = `${(100 * Math.abs(row.at(-1))) / largest}%`;
    return element("tr", {}, ...[...row, bar].map((cell) => element("td", {}, shown(cell))));
  });
  $(id).replaceChildren(element("tr", {}, ...heads.map((head) => element("th", {}, head))), ...lines);
  $(id).hidden = rows.length === 0;
}

// showMore lists the probabilities, the similar documents or the topics, whichever the model has.
async function showMore(model, prediction, answerOf) {
  const top = (rows) => rows.sort((a, b) => Math.abs(b[1]) - Math.abs(a[1])).slice(0, 10);
  if (model.signatures.includes("probabilities")) {
    fill("more", ["class", "probability"], top(Object.entries((await answerOf("probabilities")).probabilities)));
  } else if (model.signatures.includes("similar")) {
    fill("more", ["similar document", "cosine"], top((await answerOf("similar")).map((found) => [String(found.row), found.cosine])));
  } else {
    fill("more", ["topic", "value"], Array.isArray(prediction) ? top(Object.entries(prediction)) : []);
  }
}

function showEffects({ of, value, expected, features }) {
  if (expected !== undefined) {
    say("explained", `The SHAP values of all features take ${of} from ${expected.toPrecision(4)}, as for an average row, to ${value.toPrecision(4)}.`);
    fill("effects", ["feature", "value", "SHAP value"], features.map((f) => [f.feature, f.category ?? f.value, f.contribution]));
    return;
  }
  say("explained", features.length ? `The effect is what a feature adds to ${of}, compared with the same row without it. The contribution is that of parley predict --explain.` : "The row has no feature that the model knows.");
  fill("effects", ["feature", "value", "effect", "contribution"], features.map((f) => [f.feature, f.value, f.effect, f.contribution]));
}

async function showPrediction(model, answerOf) {
  const { prediction, ...explanation } = await answerOf("explanation");
  await showMore(model, prediction, answerOf);
  say("answer", Array.isArray(prediction) ? model.answers : String(prediction));
  showEffects(explanation);
}

async function showRecommendations(model, answerOf) {
  fill("more", ["item", "score"], (await answerOf("recommendations")).map(({ item, score }) => [item, score]));
  say("answer", model.answers);
}

async function predict() {
  const name = $("model").value, instances = [readRow()];
  const path = `v1/models/${encodeURIComponent(name)}:predict`;
  const answerOf = async (signature_name) => (await ask(path, { instances, signature_name, params: { top: 15 } })).predictions[0];
  const model = (await ask("v1/models")).details[name];
  const recommends = model.signatures.includes("recommendations");
  describe(model);
  await (recommends ? showRecommendations : showPrediction)(model, answerOf);
  $("contributions").hidden = recommends;
  const token = $("token").value ? ` -H "Authorization: Bearer $TOKEN"` : "";
  say("command", `curl ${new URL(path, location)}${token} -d '${JSON.stringify({ instances }).replaceAll("'", "'\\''")}'`);
  $("result").hidden = false;
  $("result").scrollIntoView({ block: "nearest" });
}

$("enter").addEventListener("submit", handle(listModels));
$("model").addEventListener("change", handle(showModel));
$("row").addEventListener("submit", handle(predict));
handle(listModels)();
