import { add, clean } from "./dom.js";
import { number } from "./format.js";
import { button, field, flash } from "./parts.js";

// All values in an item, for the filter.
const wordsOf = (item) =>
  item === Object(item) ? Object.values(item).map(wordsOf).join(" ") : String(item).toLowerCase();

function makeRow(item, columns) {
  const row = document.createElement("tr");
  Object.entries(columns).forEach(([title, fill], i) => {
    const cell = add(row, i ? "td" : "th", i ? { "data-title": title } : { scope: "row" });
    const text = fill(item, cell);
    if (!cell.firstChild) {
      cell.textContent = clean(text ?? "");
    }
  });

  return row;
}

// Replaces the cells that differ, so that the focus and the selection stay elsewhere.
function updateRow(row, fresh, isChange) {
  [...fresh.cells].forEach((cell, i) => {
    if (cell.isEqualNode(row.cells[i])) {
      return;
    }

    row.cells[i].replaceWith(cell);
    if (isChange) {
      flash(cell);
    }
  });
}

// Adds a table with a filter. For each title, `columns` has a function that returns an item's text or fills its cell.
// Returns a function that shows new items and highlights what has changed.
export function addTable(parent, { label, keyOf, columns, filter, keepFilter }) {
  const section = add(parent, "section", { hidden: "" });
  const tools = add(section, "div", { class: "tools" });
  const search = field(tools, "Filter", { type: "search", value: filter });
  const count = add(tools, "span", { class: "soft", role: "status" });
  const table = add(section, "table", { class: label, "aria-label": label });
  const head = add(add(table, "thead"), "tr");
  const body = add(table, "tbody");
  for (const title in columns) {
    add(head, "th", { scope: "col" }, title);
  }

  let items = [];
  let rows = new Map();
  let limit = 200;
  let firstShown;
  const more = button(section, "Show more", () => {
    limit += 1000;
    draw();
  });

  function draw(isChange) {
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const found = words.length
      ? items.filter((item) => words.every((word) => wordsOf(item).includes(word)))
      : items;
    const old = rows;
    rows = new Map(found.slice(0, limit).map((item) => [keyOf(item), makeRow(item, columns)]));
    for (const [key, row] of old) {
      if (rows.has(key)) {
        continue;
      }
      if (row.contains(document.activeElement)) {
        search.focus();
      }

      row.remove();
    }

    let place = 0;
    for (const [key, fresh] of rows) {
      const row = old.get(key) ?? fresh;
      if (row !== fresh) {
        updateRow(row, fresh, isChange);
      } else if (isChange) {
        flash(row);
      }

      if (body.rows[place] !== row) {
        body.insertBefore(row, body.rows[place]);
      }

      rows.set(key, row);
      place += 1;
    }

    table.hidden = !found.length;
    more.hidden = found.length <= limit;
    if (words.length) {
      count.textContent = `${number(found.length)} of ${number(items.length)}`;
    } else {
      count.textContent = items.length ? `${number(items.length)} in all` : `No ${label}`;
    }
  }

  search.oninput = () => draw();
  search.onchange = () => keepFilter(search.value);
  return (newItems) => {
    section.hidden = false;
    items = newItems;
    firstShown ??= performance.now();
    // The first answers arrive together. Only later ones are changes.
    draw(performance.now() - firstShown > 1000);
  };
}
