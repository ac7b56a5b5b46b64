// A link to the object that a line of the timeline or of a comparison is about.
import { Link as RouterLink } from "wouter";
import { toUrl, useUiLocation } from "../navigation.ts";
import type { Subject } from "./types.ts";

/** The page that lists the objects of each type, and whether each object has a page below it. */
const PAGES: Readonly<Record<string, readonly [page: string, hasDetail: boolean]>> = {
  service: ["services", true],
  job: ["jobs", true],
  framework: ["frameworks", true],
  agent: ["agents", true],
  container: ["containers", false],
  project: ["docker", true],
  kubernetes: ["kubernetes", false],
  image: ["images", false],
  volume: ["volumes", false],
  network: ["networks", false],
  master: ["masters", false],
  namespace: ["namespaces", false],
  role: ["roles", false],
  maintenance: ["maintenance", false],
};

function pageOf({ type, id, frameworkId = "" }: Subject): string | undefined {
  if (type === "task") return `tasks/${encodeURIComponent(frameworkId)}/${encodeURIComponent(id)}`;
  const [page, hasDetail] = PAGES[type] ?? [];
  return hasDetail === true && id !== "" ? `${page}/${encodeURIComponent(id)}` : page;
}

/** @param at defaults to the selected point in time */
export function SubjectLink({
  subject,
  at,
}: {
  readonly subject: Subject;
  readonly at?: string | undefined;
}) {
  const selected = useUiLocation().at;
  const page = pageOf(subject);
  if (page === undefined) return <strong>{subject.name}</strong>;
  return (
    <RouterLink className="subject" href={toUrl({ page, at: at ?? selected, query: {} })}>
      {subject.name}
    </RouterLink>
  );
}
