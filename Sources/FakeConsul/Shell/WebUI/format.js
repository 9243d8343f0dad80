// Formats a duration as in scenario files, such as 1m2.5s.
export function time(seconds, digits = seconds < 1 ? 3 : 2) {
  if (seconds < 0) {
    return "-" + time(-seconds, digits);
  }

  const all = +seconds.toFixed(digits);
  const hours = Math.floor(all / 3600);
  const minutes = Math.floor(all / 60) % 60;
  const rest = +(all % 60).toFixed(digits);
  return (
    (hours ? hours + "h" : "") +
    (minutes ? minutes + "m" : "") +
    (rest || all < 60 ? rest + "s" : "")
  );
}

const nanoseconds = { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, us: 1e3, µs: 1e3, ns: 1 };

// Parses a duration in Go's format, such as 1m2.5s.
export function nanosecondsOf(text) {
  const parts = [...text.matchAll(/([\d.]+)(h|ms|m|s|us|µs|ns)/g)];
  const all = parts.reduce((sum, [, number, unit]) => sum + number * nanoseconds[unit], 0);
  return Math.round(text[0] === "-" ? -all : all);
}

const english = new Intl.NumberFormat("en");
export const number = (value) => english.format(value);
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

// Removes the domain from a long name of an agent or instance: web/ip-10-0-0-1.eu-west-1.compute.internal
// becomes web/ip-10-0-0-1.
export const shortName = (name) =>
  name.length > 24 ? name.replace(/^((?:[^/]+\/)?[^./]+)\.[a-z][^/]*/i, "$1") : name;

// Truncates a name at its start, because the names in a cluster tend to differ at their ends.
export const tail = (name, length) => (name.length > length ? `…${name.slice(1 - length)}` : name);

// Returns the flag for an address, or nothing if it is the command's default address.
export const addressFlag = (flag, address, port) =>
  ["127.0.0.1", "localhost", "0.0.0.0"].includes(address.replace(`:${port}`, ""))
    ? []
    : [`-${flag}=${address}`];

// Turns `that = "leader elected"  within = "10s"` into plain text.
export const plain = (text) =>
  text
    .replace(/(\w+) = ("[^"]*"|)/g, "$1 $2")
    .replace(/["[\]]/g, "")
    .replace(/  +/g, " ")
    .replace(/^that /, "");

// Quotes a word for a shell.
export const quote = (text) =>
  /^[\w./:=@,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
