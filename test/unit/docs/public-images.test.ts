// The manual, the examples and the product name only the public images of test/images/public-images.ts.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { DEFAULT_IMAGES } from "../../../src/contract/images/defaults.ts";
import { PUBLIC_IMAGES } from "../../images/public-images.ts";

const ROOT = join(import.meta.dirname, "../../..");
const FILES = globSync(
  ["README.md", "docs/**/*.md", "examples/**/*.{yaml,ts}", "{src,web/src}/**/*.{ts,tsx}"],
  {
    cwd: ROOT,
    // It reports the commands that were measured.
    exclude: ["docs/reference/performance.md"],
  },
);

const NAME = String.raw`([a-z][\w./:-]*\w)`;
const SWITCHES = "--rm|-d|-it|-i|-t|-q|--init|--privileged";
const DOCKER_FLAGS = String.raw`(?:(?:${SWITCHES}|-[\w-]+=\S+) |(?!(?:${SWITCHES}) )-[\w-]+ \S+ )*`;
const IN_ALL = [
  String.raw`(?:tepui|kubectl) [^\n|\x60"]*--image[ =]${NAME}`,
  String.raw`\bimage"?: "${NAME}"`,
  String.raw`\b((?:docker|quay|ghcr|gcr|registry\.k8s)\.io/[\w./-]+:[\w.-]*\w)`,
];
const IN_PAGES = [
  String.raw`\{ image: ${NAME}`,
  `^ +image: ${NAME}$`,
  `^(?:# +)?FROM ${NAME}`,
  String.raw`\bdocker (?:run|pull|service create) ${DOCKER_FLAGS}${NAME}`,
];
/** The reader's own images, and one that is meant not to exist. */
const NOT_PUBLIC = /example|(^|\/)(shop\/)?web:\d$|^(trainer|test|postgres:typo)$/;

function imagesIn(file: string, text: string): readonly string[] {
  const isCode = /\.tsx?$/.test(file);
  const uncommented = isCode ? text.replaceAll(/^\s*(\/\/|\/?\*).*/gm, "") : text;
  return [...IN_ALL, ...(isCode ? [] : IN_PAGES)].flatMap((pattern) =>
    [...uncommented.matchAll(new RegExp(pattern, "gm"))].map(([, name = ""]) => name),
  );
}

const NAMED = FILES.flatMap((file) =>
  imagesIn(file, readFileSync(join(ROOT, file), "utf8")).map((image) => ({ file, image })),
);

test.for([
  "tepui service run web --image redis:7 -p 80",
  "container: { docker: { image: redis:7 } }",
  'docker: { image: "redis:7" }',
  "services:\n  cache:\n    image: redis:7",
  "#   FROM redis:7",
  "docker run --rm -v data:/data --name=cache -it redis:7 sh",
])("the search finds the image in %j", (text) => {
  expect(imagesIn("page.md", text)).toEqual(["redis:7"]);
});

test("every public image is in the record", () => {
  const unknown = NAMED.filter(({ image }) => !(image in PUBLIC_IMAGES) && !NOT_PUBLIC.test(image));
  expect([...new Set(unknown.map(({ file, image }) => `${file}: ${image}`))]).toEqual([]);
});

test("every image in the record is in use, and has a version", () => {
  const used = NAMED.map(({ image }) => image);
  expect(used).toEqual(expect.arrayContaining(Object.values(DEFAULT_IMAGES)));
  expect(Object.keys(PUBLIC_IMAGES).filter((image) => !used.includes(image) || !/:v?\d/.test(image))).toEqual(
    [],
  );
});

test("no page mounts a volume where the image of Postgres refuses it", () => {
  const hasOldPath = (file: string) =>
    readFileSync(join(ROOT, file), "utf8").includes("/var/lib/postgresql/data");
  expect(FILES.filter(hasOldPath)).toEqual([]);
});
