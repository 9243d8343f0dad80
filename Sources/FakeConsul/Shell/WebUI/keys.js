import { add } from "./dom.js";
import { count } from "./format.js";
import { addForm, askToConfirm, button, field, flash, putLines } from "./parts.js";
import { decodeValue, describeBytes, indentJSON } from "./values.js";

const pathOf = (key) => `/v1/kv/${encodeURIComponent(key)}`;
const parentOf = (key) => key.replace(/[^/]*\/?$/, "");

export function showFolder(view) {
  const folder = view.name;
  const tools = add(view.content, "div", { class: "tools" });
  const form = addForm(tools, () => view.open("keys", folder + name.value));
  const name = field(form, "New key", { required: "" });
  add(form, "button", {}, "Create");
  if (folder) {
    button(tools, "Delete folder", () => askToDeleteFolder(view));
  }

  const show = view.addTable("keys", (key) => key, {
    Key: (key, cell) =>
      key === folder
        ? "(the folder's own key)"
        : view.link(cell, key.slice(folder.length), "keys", key),
  });

  view.command("consul kv get", "-keys", folder);
  view.watch(pathOf(folder), (keys) => show(keys ?? []), { query: { keys: "", separator: "/" } });
}

async function askToDeleteFolder(view) {
  const path = pathOf(view.name);
  const { data: keys } = await view.consul.request("GET", path, { query: { keys: "" } });
  askToConfirm(
    view.content,
    `Delete ${view.name} with ${count(keys?.length ?? 0, "key")}?`,
    "Delete",
    async () => {
      await view.consul.request("DELETE", path, { query: { recurse: "" } });
      view.open("keys", parentOf(view.name));
    },
  );
}

export const showKey = (view) => new KeyEditor(view);

function findJSONError(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    return error.message;
  }
}

// Unsaved edits survive navigation to another route.
const drafts = new Map();

class KeyEditor {
  // The entry that the editor's text is based on, and the latest entry. Null if the key doesn't
  // exist.
  entry = null;
  latest = null;

  constructor(view) {
    this.view = view;
    this.path = pathOf(view.name);
    this.metadata = add(view.content, "p");
    this.bytes = add(view.content, "div");
    this.form = addForm(view.content, () => this.save());
    this.form.hidden = true;
    this.editor = field(this.form, "Value", { spellcheck: "false" }, "textarea");

    const tools = add(this.form, "div", { class: "tools" });
    add(tools, "button", { title: "Ctrl+Enter" }, "Save");
    this.format = button(tools, "Format JSON", () => {
      this.editor.value = indentJSON(this.editor.value);
      this.describeText();
    });

    this.discard = button(tools, "Discard changes", () => this.askToDiscard());
    this.hint = add(tools, "span", { class: "muted", role: "status" });
    this.remote = add(view.content, "div");
    this.remove = button(view.content, "Delete key", () => this.askToDelete());
    this.remove.hidden = true;
    this.editor.oninput = () => this.describeText();
    this.editor.onkeydown = (event) => this.handleKey(event);
    this.restoreDraft(view.consul.url(this.path));
    view.command("consul kv get", view.name);
    view.watch(this.path, (entries) => this.update(entries?.[0] ?? null));
  }

  get isChanged() {
    return this.editor.value !== this.editor.defaultValue;
  }

  update(latest) {
    this.latest = latest;
    this.remove.hidden = !latest;
    this.metadata.textContent = "This key doesn't exist yet. Save to create it.";
    if (latest) {
      this.describeEntry(latest);
    }

    if (this.isChanged) {
      this.describeText();
    } else {
      this.load();
    }
  }

  load() {
    const { bytes, text } = decodeValue(this.latest?.Value);
    const { editor } = this;
    if (!this.form.hidden && text !== editor.value) {
      flash(editor);
    }

    this.entry = this.latest;
    this.form.hidden = text === null;
    this.bytes.replaceChildren();
    this.remote.replaceChildren();
    if (text === null) {
      putLines(this.bytes, describeBytes(bytes));
    } else if (text !== editor.value) {
      editor.value = editor.defaultValue = text;
    }

    this.describeText();
  }

  // Saves with check-and-set. After a conflict, the user has seen the latest version, so the next
  // attempt overwrites it.
  async save() {
    const { editor, entry, path, view } = this;
    const text = editor.value;
    const body = text.replaceAll("\n", decodeValue(entry?.Value).newline);
    const query = { cas: entry?.ModifyIndex ?? 0, flags: entry?.Flags ?? 0 };
    const { data: isSaved } = await view.consul.request("PUT", path, { query, body });
    if (isSaved) {
      editor.defaultValue = this.saved = text;
    }

    const { data: entries } = await view.consul.request("GET", path);
    this.update(entries?.[0] ?? null);

    const { bytes, text: remote } = decodeValue(this.latest?.Value);
    if (!isSaved || remote === text) {
      this.entry = this.latest;
    }

    this.remote.replaceChildren();
    this.describeText();
    if (isSaved) {
      return;
    }

    putLines(this.remote, remote ?? describeBytes(bytes));

    const change = this.latest ? "changed this key to the value below" : "deleted this key";
    throw new Error(`Not saved: another client has ${change}. Save again to overwrite that.`);
  }

  handleKey(event) {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
      this.form.requestSubmit();
    }
    if (event.key !== "Escape") {
      return;
    }

    // Otherwise the same key press would close the dialog.
    event.preventDefault();
    event.stopPropagation();
    if (this.isChanged) {
      this.askToDiscard();
    }
  }

  askToDiscard() {
    askToConfirm(this.view.content, "Discard your changes to this key?", "Discard", () => {
      this.form.reset();
      this.load();
    });
  }

  askToDelete() {
    const { latest, path, view } = this;
    askToConfirm(view.content, `Delete ${view.name}?`, "Delete", async () => {
      const { data: isDeleted } = await view.consul.request("DELETE", path, {
        query: { cas: latest.ModifyIndex },
      });
      if (!isDeleted) {
        throw new Error("Not deleted: another client has just changed this key.");
      }

      this.form.reset();
      view.open("keys", parentOf(view.name));
    });
  }

  describeEntry({ CreateIndex, Flags, ModifyIndex, Session }) {
    this.metadata.textContent = `Created at index ${CreateIndex}, modified at index ${ModifyIndex}. Flags: ${Flags}. `;
    if (!Session) {
      return this.metadata.append("Not locked.");
    }
    this.metadata.append("Locked by session ");
    this.view.link(this.metadata, Session, "sessions", "", Session);
  }

  describeText() {
    const text = this.editor.value;
    const isJSON = /^\s*[[{]/.test(text);
    const error = isJSON && findJSONError(text);
    const isOutdated = this.latest?.ModifyIndex !== this.entry?.ModifyIndex;
    this.hint.textContent = [
      this.isChanged ? "Unsaved changes." : text === this.saved && "Saved.",
      isOutdated && "Another client has changed this key.",
      isJSON && (error ? `Invalid JSON: ${error}` : "Valid JSON."),
    ]
      .filter(Boolean)
      .join(" ");

    this.format.hidden = !isJSON || Boolean(error);
    this.discard.hidden = !this.isChanged;
  }

  restoreDraft(url) {
    const { editor } = this;
    const draft = drafts.get(url);
    if (draft) {
      this.entry = draft.entry;
      editor.defaultValue = draft.original;
      editor.value = draft.text;
      this.form.hidden = false;
    }

    this.view.signal.addEventListener("abort", () => {
      drafts.delete(url);
      if (this.isChanged) {
        drafts.set(url, { entry: this.entry, original: editor.defaultValue, text: editor.value });
      }
    });
  }
}
