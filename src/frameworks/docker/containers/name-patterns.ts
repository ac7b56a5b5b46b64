// The filter `name`, whose values are regular expressions. RE2 matches in linear time, whatever the client's pattern is.
import { RE2JS } from "re2js";

/** Without patterns, every name matches. As in Docker, an invalid pattern matches nothing. */
export function namePatterns(patterns: readonly string[]): (name: string) => boolean {
  const compiled = patterns.flatMap((pattern) => {
    try {
      return [RE2JS.compile(pattern)];
    } catch {
      return [];
    }
  });
  return (name) => patterns.length === 0 || compiled.some((pattern) => pattern.matcher(name).find());
}
