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

on("click", "compare", () => {
  const boxes = [...document.querySelectorAll("#job-table input")], chosen = boxes.filter((box) => box.checked);
  location.href = "/runs?" + new URLSearchParams((chosen.length ? chosen : boxes).map((box) => ["job", box.value]));
});

document.addEventListener("keydown", (event) => {
  if (event.key !== "/" || !$("search") || event.target === $("search")) return;
  event.preventDefault();
  $("search").focus();
});

keepFresh();
