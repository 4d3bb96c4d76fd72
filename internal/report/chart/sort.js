// Sorts a table by the column whose header is pressed, and reverses the order when it is pressed again.
// Cells without a value stay last.
document.addEventListener("click", (event) => {
  const button = event.target.closest(".sortable thead button");
  if (!button) return;
  const header = button.parentElement, table = header.closest("table");
  const order = { ascending: "descending", descending: "ascending" }[header.ariaSort] ?? button.value;
  for (const other of header.parentElement.cells) other.ariaSort = other === header ? order : null;
  const sign = order === "ascending" ? 1 : -1, collator = new Intl.Collator("en", { numeric: true });
  const text = (row) => row.cells[header.cellIndex].textContent;
  const compare = (a, b) => (a === "-") - (b === "-") || sign * (Number.isNaN(a - b) ? collator.compare(a, b) : a - b);
  table.tBodies[0].append(...[...table.tBodies[0].rows].sort((a, b) => compare(text(a), text(b))));
});
