// Parses hand-written JSON, allowing comments, trailing commas, single quotes and unquoted keys (JSON5).

/**
 * @param name the file or flag, for error messages
 * @throws Error with the line of the syntax error
 */
export async function parseLenientJson(text: string, name: string): Promise<unknown> {
  try {
    return JSON.parse(text);
  } catch {
    return parseJson5(text, name);
  }
}

/**
 * Returns the 1-based line of each top-level key.
 * @param text must be parseable
 */
export function fieldLineNumbers(text: string): ReadonlyMap<string, number> {
  const lines = new Map<string, number>();
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (/^[[{]$/.test(token)) depth++;
    else if (/^[\]}]$/.test(token)) depth--;
    else if (depth === 1 && !/^\/[/*]/.test(token) && /^\s*:/.test(text.slice(index + token.length)))
      lines.set(token.replace(/^(["'])(.*)\1$/s, "$2"), text.slice(0, index).split("\n").length);
  }
  return lines;
}

/** Comments, strings, identifiers and brackets. */
const TOKENS = /\/\/.*|\/\*[\s\S]*?\*\/|"(?:\\[\s\S]|[^"\\])*"|'(?:\\[\s\S]|[^'\\])*'|[\w$-]+|[[\]{}]/g;

/** json5 is loaded only if the text is not plain JSON. */
async function parseJson5(text: string, name: string): Promise<unknown> {
  if (text.trim() === "") throw new Error(`${name} is empty`);
  const { default: json5 } = await import("json5");
  try {
    return json5.parse(text);
  } catch (error) {
    const { message, lineNumber = 1 } = error as Error & { readonly lineNumber?: number };
    const location = text.trim().includes("\n") ? `${name}:${lineNumber}` : name;
    throw new Error(
      `${location}: invalid JSON: ${message.replace(/^JSON5: /, "").replace(/ at [\d:]+$/, "")}`,
    );
  }
}
