// In V8 a substring can keep its whole parent string alive, such as an id sliced from a log entry. Long-lived strings
// are copied to avoid that.

/** V8 copies substrings that are shorter than this. */
const CUT_CHARACTERS_MIN = 13;
const CHARACTERS_AT_ONCE = 8_192;

/** Returns an equal string that does not reference a parent string. */
export function ownText<Text extends string>(text: Text): Text {
  if (text.length < CUT_CHARACTERS_MIN || text.length > CHARACTERS_AT_ONCE) return text;
  const codes: number[] = [];
  for (let at = 0; at < text.length; at++) codes.push(text.charCodeAt(at));
  return String.fromCharCode.apply(null, codes) as Text;
}
