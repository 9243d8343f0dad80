// Texts can contain anything. Control characters could reorder what stands beside them, and long texts would hide it.
export const clean = (text, most = 500) =>
  String(text)
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, " ")
    .slice(0, most);

export const $ = (id) => document.getElementById(id);

// Texts only become text nodes and harmless attributes, never HTML.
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

// Reads the data of a report. `longest` returns the greatest length of a text with this name.
export const readData = (longest) =>
  JSON.parse($("data").textContent, (name, value) =>
    typeof value === "string" ? clean(value, longest(name)) : value,
  );
