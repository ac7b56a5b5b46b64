// How the CLI and the web UI read YAML scalars in a definition.
import { type Document, isMap, isPair, isScalar, isSeq, visit } from "yaml";

/** Fields that are string maps. Numbers and booleans in them are converted to strings. */
export const STRING_MAPS: ReadonlySet<string> = new Set(["env", "environment", "labels"]);

/** Replaces the numbers and booleans of string maps and config files with their source text. */
export function keepStrings(document: Document): void {
  visit(document, {
    // `VERSION: 1.10` means the string "1.10", not the number 1.1, and `mode: 0644` is not the number 644.
    Pair(_, { key, value }) {
      const name = isScalar(key) ? String(key.value) : "";
      const maps = name === "configs" && isSeq(value) ? value.items : STRING_MAPS.has(name) ? [value] : [];
      for (const item of maps.flatMap((each) => (isMap(each) ? each.items : []))) {
        if (isPair(item) && isScalar(item.value) && item.value.value !== null) {
          item.value.value = item.value.source ?? item.value.value;
        }
      }
    },
  });
}
