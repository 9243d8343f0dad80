import { add, clean } from "./dom.js";

// Makes forms from the JSON schemas of the simulation's OpenAPI document. Each function adds the fields of a value and
// returns a function that reads it, with undefined for an empty field.

let schemas = {};
const hints = {
  for: "30s",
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
const words = (name) => name[0].toUpperCase() + name.slice(1).replaceAll("_", " ");

function labelled(parent, name, tag, attributes, description) {
  const label = add(parent, "label", description ? { title: description } : {}, words(name));
  return add(label, tag, attributes);
}

// Reads what is written in a field whose value can have any form.
function readAny(text) {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

function addText(parent, name, schema, given, read) {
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

  if (given !== undefined) {
    input.value = given;
  }

  return () => (input.value.trim() ? read(input.value.trim()) : undefined);
}

function addChoice(parent, name, choices, given, description) {
  const select = labelled(parent, name, "select", {}, description);
  for (const choice of choices) {
    add(select, "option", { value: choice }, words(choice));
  }

  if (given !== undefined) {
    select.value = given;
  }

  return select;
}

function addField(parent, name, schema, given, isRequired) {
  const { type, enum: choices, items, anyOf, properties, description } = resolve(schema);

  // Other values of several types, such as ratios, are written into one field.
  if (anyOf?.some((variant) => variant.properties)) {
    return addVariants(parent, name, anyOf);
  }

  if (properties) {
    const fields = add(parent, "fieldset");
    add(fields, "legend", {}, words(name));
    return addObject(fields, { ...resolve(schema), description }, {});
  }

  if (choices) {
    const select = addChoice(
      parent,
      name,
      isRequired ? choices : ["", ...choices],
      given,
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
      given,
      items.type === "array" ? (text) => text.split(/\s+/).map(split) : split,
    );
  }

  const isText =
    type === "string" || (!type && hints[nameOf(schema)] && nameOf(schema) !== "Ratio");
  return addText(parent, name, schema, given, isText ? (text) => text : readAny);
}

// Adds the fields of an object. Those with a single possible value need no field.
export function addObject(parent, { properties = {}, required = [] }, given = {}) {
  const readers = Object.entries(properties).map(([name, schema]) => {
    if (schema.enum?.length === 1) {
      return [name, () => schema.enum[0]];
    }
    return [name, addField(parent, name, schema, given[name], required.includes(name))];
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
      return { text: `${words(key)}: ${fields}`, description: schema.description, key, schema };
    }),
    ...plain
      .filter((key) => !objects.some((variant) => variant.properties[key]))
      .map((key) => ({ text: words(key), key })),
  ].sort((a, b) => (a.text < b.text ? -1 : 1));

  const select = labelled(parent, name, "select", {});
  options.forEach(({ text }, i) => add(select, "option", { value: i }, clean(text)));

  const fields = add(parent, "div", { class: "fields" });
  let read;
  const choose = () => {
    const { key, schema, description } = options[select.value];
    fields.replaceChildren();
    if (description) {
      add(fields, "p", { class: "soft" }, description);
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
