import { add, clean } from "./dom.js";
import { number } from "./format.js";
import { button, field, flash } from "./parts.js";

// Returns all values of an item as one string, for the filter.
const searchTextOf = (item) =>
  item === Object(item)
    ? Object.values(item).map(searchTextOf).join(" ")
    : String(item).toLowerCase();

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

function makeHeading(text, status, width) {
  const row = document.createElement("tr");
  add(row, "th", { scope: "rowgroup", colspan: width, class: `group ${status}` }, text);
  return row;
}

// Replaces only the cells that differ, to preserve focus and selection in the others.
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

// Adds a table with a filter. `columns` maps each title to a function that returns an item's text
// or fills its cell. With `headingOf`, the items are grouped by their status. Returns a function
// that shows new items and highlights changes.
export function addTable(parent, { label, keyOf, columns, headingOf, filter, keepFilter }) {
  const section = add(parent, "section", { hidden: "" });
  const tools = add(section, "div", { class: "tools" });
  const search = field(tools, "Filter", { type: "search", value: filter });
  const count = add(tools, "span", { class: "muted", role: "status" });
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

  function makeRows(matching) {
    const made = new Map();
    for (const item of matching.slice(0, limit)) {
      const { status } = item;
      if (headingOf && !made.has(status)) {
        const total = matching.filter((other) => other.status === status).length;
        made.set(status, makeHeading(headingOf(item, total), status, head.cells.length));
      }
      made.set(keyOf(item), makeRow(item, columns));
    }

    return made;
  }

  function draw(isChange) {
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matching = words.length
      ? items.filter((item) => words.every((word) => searchTextOf(item).includes(word)))
      : items;
    const old = rows;
    rows = makeRows(matching);
    for (const [key, row] of old) {
      if (rows.has(key)) {
        continue;
      }
      if (row.contains(document.activeElement)) {
        search.focus();
      }

      row.remove();
    }

    let index = 0;
    for (const [key, fresh] of rows) {
      const row = old.get(key) ?? fresh;
      if (row !== fresh) {
        updateRow(row, fresh, isChange);
      } else if (isChange) {
        flash(row);
      }

      if (body.rows[index] !== row) {
        body.insertBefore(row, body.rows[index]);
      }

      rows.set(key, row);
      index += 1;
    }

    table.hidden = !matching.length;
    more.hidden = matching.length <= limit;
    if (words.length) {
      count.textContent = `${number(matching.length)} of ${number(items.length)}`;
    } else {
      count.textContent = items.length ? `${number(items.length)} total` : `No ${label}`;
    }
  }

  search.oninput = () => draw();
  search.onchange = () => keepFilter(search.value);
  return (newItems) => {
    section.hidden = false;
    items = newItems;
    firstShown ??= performance.now();
    // The initial responses arrive at about the same time. Only later ones are highlighted as
    // changes.
    draw(performance.now() - firstShown > 1000);
  };
}
