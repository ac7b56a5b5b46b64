// Lists images, with Docker's filters.
import { RE2JS } from "re2js";
import type { ImageInfo } from "../../../contract/images/api.ts";
import { invalid } from "../http/errors.ts";
import { type Filters, filtersParam, textParam } from "../http/query.ts";
import type { Call, Reply } from "../http/route.ts";
import { scopeOf } from "./catalog.ts";
import { familiarName, repositoryOf } from "./names.ts";
import { imageSummary } from "./views.ts";

export async function listImages(call: Call): Promise<Reply> {
  const { engine, caller, query, version } = call;
  const filters = filtersParam(query, ["before", "since", "until", "dangling", "label", "reference"]);
  const timesOf = (filter: string) =>
    Promise.all(
      filters.values(filter).map((name) => engine.images.inspect(caller.namespace, name).then(createdAt)),
    );
  const [images, before, since] = await Promise.all([
    engine.images.client.list(scopeOf(call)),
    timesOf("before"),
    timesOf("since"),
  ]);
  const dangling = filters.boolean("dangling");
  // `filter` is the form of API 1.40.
  const patterns = [...filters.values("reference"), textParam(query, "filter") ?? []].flat();
  const body = matchingImages(images, filters, engine.clock.wallMs())
    .filter((image) => dangling === undefined || dangling === (image.tags.length === 0))
    .filter((image) => before.every((time) => createdAt(image) < time))
    .filter((image) => since.every((time) => createdAt(image) > time))
    .flatMap((image) => (patterns.length === 0 ? image : withMatchingNames(image, patterns)))
    .sort((a, b) => createdAt(b) - createdAt(a))
    .map((image) => imageSummary(image, version));
  return { status: 200, body };
}

/** Applies the filters `label` and `until`. */
export function matchingImages(
  images: readonly ImageInfo[],
  filters: Filters,
  now: number,
): readonly ImageInfo[] {
  const until = filters.time("until", now) ?? Number.POSITIVE_INFINITY;
  return images.filter((image) => filters.matchesLabels(image.labels) && createdAt(image) < until);
}

function createdAt({ created }: ImageInfo): number {
  return Date.parse(created) || 0;
}

/** A pattern matches a name with or without its tag. */
function withMatchingNames(image: ImageInfo, patterns: readonly string[]): readonly ImageInfo[] {
  const matches = (name: string) =>
    [name, repositoryOf(name)].some((form) =>
      patterns.some((pattern) => matchesPattern(familiarName(form), pattern)),
    );
  const tags = image.tags.filter(matches);
  const repoDigests = image.repoDigests.filter(matches);
  return tags.length + repoDigests.length === 0 ? [] : [{ ...image, tags, repoDigests }];
}

/** Go's `path.Match`. RE2 matches in linear time, whatever the client's pattern is. */
function matchesPattern(name: string, pattern: string): boolean {
  const source = pattern.replace(/\[\^?[\w.-]+\]|\W/g, (token) => {
    if (token === "*") return "[^/]*";
    if (token === "?") return "[^/]";
    return token.length > 1 ? token : RE2JS.quote(token);
  });
  try {
    return RE2JS.matches(source, name);
  } catch {
    throw invalid(`syntax error in pattern ${pattern}`);
  }
}
