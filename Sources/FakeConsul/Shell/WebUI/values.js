import { count } from "./format.js";

// Decodes the value of a key. `text` is null if a text field could not keep every byte.
export function decodeValue(base64) {
  const bytes = Uint8Array.from(atob(base64 ?? ""), (character) => character.charCodeAt(0));
  try {
    const whole = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    const text = whole.replaceAll("\r\n", "\n");
    const newline = text === whole ? "\n" : "\r\n";
    const isText = !/[\0\r]/.test(text) && text.replaceAll("\n", newline) === whole;
    return { bytes, newline, text: isText ? text : null };
  } catch {
    return { bytes, newline: "\n", text: null };
  }
}

export function describeBytes(bytes) {
  const start = [...bytes.slice(0, 512)]
    .map((byte) => byte.toString(16).padStart(2, "0"))
    .join(" ");
  return `Binary value of ${count(bytes.length, "byte")}\n${start}${bytes.length > 512 ? " …" : ""}`;
}

// Indents valid JSON without parsing it, so that numbers keep all their digits.
export function indentJSON(json) {
  let newline = "\n";
  const compact = json.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1");
  return compact.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]/g, (token) => {
    if (token === ":") {
      return ": ";
    }
    if (token === ",") {
      return token + newline;
    }
    if (token === "{" || token === "[") {
      return token + (newline += "  ");
    }
    if (token === "}" || token === "]") {
      return (newline = newline.slice(0, -2)) + token;
    }

    return token;
  });
}
