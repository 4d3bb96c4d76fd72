// The lists of jobs and nodes. The node filters, sorts and pages them, by the query of the address.
import { $, keepFresh, on, refresh } from "./shared.js";

on("input", "search", ({ target }) => {
  const url = new URL(location);
  url.searchParams.delete("page");
  if (target.value) url.searchParams.set("q", target.value);
  else url.searchParams.delete("q");
  history.replaceState(null, "", url);
  refresh();
});

// The selection is kept apart from the boxes, since a search removes rows.
const selected = new Set();
const boxes = () => [...document.querySelectorAll("#job-table input")];

function showSelection() {
  for (const box of boxes()) box.checked = selected.has(box.value);
  $("compare")?.replaceChildren(selected.size ? `Compare ${selected.size}` : "Compare");
}

document.addEventListener("refreshed", showSelection);
document.addEventListener("change", ({ target }) => {
  if (!target.matches("#job-table input")) return;
  if (target.checked) selected.add(target.value);
  else selected.delete(target.value);
  showSelection();
});

on("click", "compare", () => {
  const jobs = selected.size ? [...selected] : boxes().map((box) => box.value);
  location.href = "/runs?" + new URLSearchParams(jobs.map((job) => ["job", job]));
});

document.addEventListener("keydown", (event) => {
  if (event.key !== "/" || !$("search") || event.target === $("search")) return;
  event.preventDefault();
  $("search").focus();
});

keepFresh();
