import { add, clean } from "./dom.js";

// Adds an element with a text from Consul.
export const put = (parent, tag, text, attributes = {}) =>
  add(parent, tag, attributes, clean(text));

// Leaves an element alone that has this text, so that selections in it stay.
export function setText(element, text) {
  if (element.textContent !== text) {
    element.textContent = text;
  }
}

// Adds words of a command. A long command breaks only between them, not after a hyphen.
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

// Writes a list of {from, text}. Items that stay in it keep their elements, so that screen readers read only what is
// new, and the focus and selections stay.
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

// Calls `act` and shows its error in `place`.
async function attempt(place, act) {
  place.querySelector("[role=alert]")?.remove();
  try {
    await act();
  } catch (error) {
    put(place, "p", error.message, { role: "alert", class: "critical" });
  }
}

export function button(parent, text, act) {
  const element = add(parent, "button", { type: "button" }, text);
  element.onclick = () => attempt(parent, act);
  return element;
}

// Adds a form that calls `act` when it is submitted. Escape resets it.
export function addForm(parent, act) {
  const form = add(parent, "form");
  let isBusy = false;
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (isBusy) {
      return;
    }

    isBusy = true;
    await attempt(form, act);
    isBusy = false;
  };

  form.addEventListener("keydown", (event) => event.key === "Escape" && form.reset());
  return form;
}

// Asks before `act`. If it fails, the dialog stays open and shows the error.
export function ask(parent, question, verb, act) {
  const dialog = add(parent, "dialog");
  const form = addForm(dialog, async () => {
    await act();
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
