/** As `decodeURIComponent`, but returns null for malformed percent-encoding. */
export function tryDecodeUri(text: string): string | null {
  if (!text.includes("%")) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
