/** As `decodeURIComponent`, but returns null for malformed percent-encoding. */
export function tryDecodeUri(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
