// Derives the site's navigation from the manual's index.
import { join } from "node:path";

export const INDEX = "docs/README.md";

/** Returns mdBook's SUMMARY.md. Each list item of the index that starts with a link is a chapter. */
export function summaryOf(index: string): string {
  const parts = index.split(/^## /m).flatMap((section) => {
    const chapters = [...section.matchAll(/^( *- \[.+?\])\((.+?)\)/gm)].map(
      ([, item, target = ""]) => `${item}(${join("docs", target)})`,
    );
    return chapters.length === 0 ? [] : [`# ${section.split("\n")[0]}`, chapters.join("\n")];
  });
  return `${["# Summary", "[Overview](README.md)", `[Index](${INDEX})`, ...parts].join("\n\n")}\n`;
}

/** Returns the files that a page links to, relative to the repository's root. */
export function linkedFiles(path: string, markdown: string): readonly string[] {
  return [...markdown.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, target = ""]) =>
    join(path, "..", target),
  );
}
