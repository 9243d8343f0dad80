import { add, clean } from "./dom.js";

// Builds forms from the JSON schemas in the simulation's OpenAPI document. Each function adds the
// fields for a value and returns a function that reads the value, or undefined if the field is
// empty.

let schemas = {};
const hints = {
  for: "30s",
  kinds: "defaults, rate-limit …",
  without: "session_loss …",
  Duration: "200ms",
  Ratio: "0.1",
  Selector: "leader, s1, clients …",
  Time: "2026-01-31T12:00:00Z",
};

export const useSchemas = (all) => {
  schemas = all;
};
export const schemaNamed = (name) => schemas[name];

const nameOf = (schema) => schema.$ref?.split("/").pop();
const resolve = (schema) => (schema.$ref ? { ...schemas[nameOf(schema)], ...schema } : schema);
const labelOf = (name) => name[0].toUpperCase() + name.slice(1).replaceAll("_", " ");

function labelled(parent, name, tag, attributes, description) {
  const label = add(parent, "label", description ? { title: description } : {}, labelOf(name));
  return add(label, tag, attributes);
}

// Parses the input of an untyped field as JSON, or else as a string.
function readAny(text) {
  try {
    // A 64-bit seed would lose digits as a number.
    const value = JSON.parse(text);
    return value > Number.MAX_SAFE_INTEGER ? text : value;
  } catch {
    return text;
  }
}

function addText(parent, name, schema, initial, read) {
  const placeholder =
    hints[name] ?? hints[nameOf(schema.items?.items ?? schema.items ?? schema)] ?? "";
  const input = labelled(
    parent,
    name,
    "input",
    {
      placeholder,
      autocomplete: "off",
      spellcheck: false,
      ...(placeholder === hints.Selector ? { list: "selectors" } : {}),
    },
    schema.description,
  );

  if (initial !== undefined) {
    input.value = initial;
  }

  return () => (input.value.trim() ? read(input.value.trim()) : undefined);
}

function addChoice(parent, name, choices, initial, description) {
  const select = labelled(parent, name, "select", {}, description);
  for (const choice of choices) {
    add(select, "option", { value: choice }, labelOf(choice));
  }

  if (initial !== undefined) {
    select.value = initial;
  }

  return select;
}

function addField(parent, name, schema, initial, isRequired) {
  const { type, enum: choices, items, anyOf, properties, description } = resolve(schema);

  // Other union types, such as ratios, use a single text field.
  if (anyOf?.some((variant) => variant.properties)) {
    return addVariants(parent, name, anyOf);
  }

  if (properties) {
    const fields = add(parent, "fieldset");
    add(fields, "legend", {}, labelOf(name));
    return addObject(fields, { ...resolve(schema), description }, {});
  }

  if (choices) {
    const select = addChoice(
      parent,
      name,
      isRequired ? choices : ["", ...choices],
      initial,
      description,
    );

    return () => select.value || undefined;
  }

  if (type === "boolean") {
    const box = labelled(parent, name, "input", { type: "checkbox" }, description);
    return () => box.checked || undefined;
  }

  if (type === "array") {
    const split = (text) => text.split(/\s*,\s*/);
    return addText(
      parent,
      name,
      schema,
      initial,
      items.type === "array" ? (text) => text.split(/\s+/).map(split) : split,
    );
  }

  const isText =
    type === "string" || (!type && hints[nameOf(schema)] && nameOf(schema) !== "Ratio");
  return addText(parent, name, schema, initial, isText ? (text) => text : readAny);
}

// Adds the fields of an object. Those with a single possible value need no field.
export function addObject(parent, { properties = {}, required = [] }, initial = {}) {
  const readers = Object.entries(properties).map(([name, schema]) => {
    if (schema.enum?.length === 1) {
      return [name, () => schema.enum[0]];
    }
    return [name, addField(parent, name, schema, initial[name], required.includes(name))];
  });

  return () => {
    const members = readers
      .map(([name, read]) => [name, read()])
      .filter(([, value]) => value !== undefined);
    return members.length || required.length ? Object.fromEntries(members) : undefined;
  };
}

// The variants of an action are its plain name, or an object with its name and options.
function addVariants(parent, name, variants) {
  const plain = variants.flatMap((variant) => variant.enum ?? []);
  const objects = variants.filter((variant) => variant.properties);
  const options = [
    ...objects.map((variant) => {
      const [key, schema] = Object.entries(variant.properties)[0];
      const fields = Object.keys(schema.properties ?? {}).join(", ");
      return { text: `${labelOf(key)}: ${fields}`, description: schema.description, key, schema };
    }),
    ...plain
      .filter((key) => !objects.some((variant) => variant.properties[key]))
      .map((key) => ({ text: labelOf(key), key })),
  ].sort((a, b) => (a.text < b.text ? -1 : 1));

  const select = labelled(parent, name, "select", {});
  options.forEach(({ text }, i) => add(select, "option", { value: i }, clean(text)));

  const fields = add(parent, "div", { class: "fields" });
  let read;
  const choose = () => {
    const { key, schema, description } = options[select.value];
    fields.replaceChildren();
    if (description) {
      add(fields, "p", { class: "muted" }, description);
    }

    const readOptions = schema ? addObject(fields, schema) : () => undefined;
    read = () => {
      const value = readOptions();
      return value === undefined ? key : { [key]: value };
    };
  };

  select.onchange = choose;
  choose();
  return () => read();
}
