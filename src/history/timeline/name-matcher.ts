// Matches what a user types into a filter against a line of text.

const NOT_WITHIN_WORD = "(?!(?<=[a-z\\d])[a-z\\d])";

/**
 * Every word must occur, in any case. The separators of paths are interchangeable, because the service `shop/web` has
 * tasks named `shop_web.…`. A final digit must not be followed by another one, so `host-1` does not find `host-12`.
 * @param isWholeWords `web` then finds neither `web2` nor `cobweb`. A hexadecimal id may still be abbreviated
 * @returns null for an empty search
 */
export function nameMatcher(search: string, isWholeWords = false): ((text: string) => boolean) | null {
  const words = search.split(/\s+/).filter((word) => word !== "");
  if (words.length === 0) return null;
  const patterns = words.map((word) => {
    const escaped = word.replace(/^\/(?=.)/, "").replace(/[\\^$*+?()[\]{}|]/g, "\\$&");
    const pattern = `${escaped.replace(/[/_.]/g, "[/_.]")}${/\d$/.test(word) ? "(?!\\d)" : ""}`;
    const edge = isWholeWords && !/[\da-f]{8}$/.test(word) ? NOT_WITHIN_WORD : "";
    return new RegExp(`${edge}${pattern}${edge}`, "i");
  });
  return (text) => patterns.every((pattern) => pattern.test(text));
}
