// Matches what a user types into a filter against a line of text.

/**
 * Every word must occur, in any case. The separators of paths are interchangeable, because the service `shop/web` has
 * tasks named `shop_web.…`. A final digit must not be followed by another one, so `host-1` does not find `host-12`.
 * @returns null for an empty search
 */
export function nameMatcher(search: string): ((text: string) => boolean) | null {
  const words = search.split(/\s+/).filter((word) => word !== "");
  if (words.length === 0) return null;
  const patterns = words.map((word) => {
    const escaped = word.replace(/^\/(?=.)/, "").replace(/[\\^$*+?()[\]{}|]/g, "\\$&");
    return new RegExp(`${escaped.replace(/[/_.]/g, "[/_.]")}${/\d$/.test(word) ? "(?!\\d)" : ""}`, "i");
  });
  return (text) => patterns.every((pattern) => pattern.test(text));
}
