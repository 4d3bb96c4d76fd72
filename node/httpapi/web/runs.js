// The comparison of runs.
import { on, say } from "./shared.js";
import "./sort.js";

on("submit", "choices", (event) => {
  event.preventDefault();
  const query = new URLSearchParams(new FormData(event.target)).toString();
  if (query) location.href = "/runs?" + query;
  else say("Select some runs by their checkboxes first.");
});
