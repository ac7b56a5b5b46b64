// In V8 a substring can keep its whole parent string alive, such as an id sliced from a log entry. Long-lived strings
// are copied to avoid that.

/** V8 copies substrings that are shorter than this. */
const SLICED_STRING_LENGTH_MIN = 13;
const COPY_LENGTH_MAX = 8_192;

/** Returns an equal string that does not reference a parent string. */
export function detachString<Text extends string>(text: Text): Text {
  if (text.length < SLICED_STRING_LENGTH_MIN || text.length > COPY_LENGTH_MAX) return text;
  const codes = new Array<number>(text.length);
  for (let i = 0; i < text.length; i++) codes[i] = text.charCodeAt(i);
  return String.fromCharCode.apply(null, codes) as Text;
}
