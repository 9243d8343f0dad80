import { add, clean } from "./dom.js";

// Appends an element with untrusted text, such as a name from Consul.
export const put = (parent, tag, text, attributes = {}) =>
  add(parent, tag, attributes, clean(text));

// Sets the text only if it differs, to preserve the user's selection.
export function setText(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
}

// Appends a command so that it wraps only between words, not after a hyphen.
export function putCommand(parent, text) {
  clean(text, 5000)
    .split(" ")
    .forEach((word, i) => {
      if (i) {
        parent.append(" ");
      }
      add(parent, "span", {}, word);
    });
}

export const putLines = (parent, text) =>
  add(
    parent,
    "pre",
    {},
    text
      .split("\n", 200)
      .map((line) => clean(line, 2000))
      .join("\n")
      .trim(),
  );

export const field = (parent, label, attributes = {}, tag = "input") =>
  add(add(parent, "label", {}, `${label} `), tag, attributes);

// Updates a list of {from, text}. Existing items keep their elements, which preserves focus and
// selection, and screen readers announce only new items.
export function writeList(list, items, fill) {
  const keys = items.map(({ from = "", text }) => `${from} ${text}`);
  const old = new Map();
  for (const element of [...list.children]) {
    if (keys.includes(element.dataset.key)) {
      old.set(element.dataset.key, element);
    } else {
      element.remove();
    }
  }

  items.forEach((item, i) => {
    const element = old.get(keys[i]) ?? add(list, "li", { "data-key": keys[i] });
    old.delete(keys[i]);
    if (list.children[i] !== element) {
      list.insertBefore(element, list.children[i]);
    }
    fill(element, item);
  });

  while (list.children.length > items.length) {
    list.lastChild.remove();
  }
}

// Calls `action` and shows its error in `container`.
async function attempt(container, action) {
  container.querySelector("[role=alert]")?.remove();
  try {
    await action();
  } catch (error) {
    put(container, "p", error.message, { role: "alert", class: "critical" });
  }
}

export function button(parent, text, action) {
  const element = add(parent, "button", { type: "button" }, text);
  element.onclick = () => attempt(parent, action);
  return element;
}

// Adds a form that calls `action` when it is submitted. Escape resets it.
export function addForm(parent, action) {
  const form = add(parent, "form");
  let isBusy = false;
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (isBusy) {
      return;
    }

    isBusy = true;
    await attempt(form, action);
    isBusy = false;
  };

  form.addEventListener("keydown", (event) => event.key === "Escape" && form.reset());
  return form;
}

// Asks for confirmation before calling `action`. If that fails, the dialog stays open and shows the
// error.
export function askToConfirm(parent, question, verb, action) {
  const dialog = add(parent, "dialog");
  const form = addForm(dialog, async () => {
    await action();
    dialog.close();
  });

  put(form, "p", question);
  add(form, "button", {}, verb);
  button(form, "Cancel", () => dialog.close());
  dialog.onclose = () => dialog.remove();
  dialog.showModal();
}

export const flash = (element) =>
  element.animate(
    {
      backgroundColor: ["var(--band)", "transparent"],
      boxShadow: ["inset 3px 0 var(--fault)", "inset 3px 0 transparent"],
    },
    4000,
  );
