// Sanitizes untrusted text. Control characters could reorder adjacent text, and long strings could
// push it out of view.
export const clean = (text, maxLength = 500) =>
  String(text)
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, " ")
    .slice(0, maxLength);

export const $ = (id) => document.getElementById(id);

// Appends an element. Strings only become text nodes and harmless attributes, never HTML.
export function add(parent, tag, attributes = {}, text = "") {
  const element = document.createElementNS(parent.namespaceURI, tag);
  for (const name in attributes) {
    element.setAttribute(name, attributes[name]);
  }
  element.textContent = text;
  return parent.appendChild(element);
}

export function addSVG(parent, attributes) {
  const svg = parent.appendChild(document.createElementNS("http://www.w3.org/2000/svg", "svg"));
  for (const name in attributes) {
    svg.setAttribute(name, attributes[name]);
  }
  return svg;
}

// Parses the embedded data of a report. `maxLengthOf` returns the length limit for a JSON key.
export const readData = (maxLengthOf) =>
  JSON.parse($("data").textContent, (name, value) =>
    typeof value === "string" ? clean(value, maxLengthOf(name)) : value,
  );
