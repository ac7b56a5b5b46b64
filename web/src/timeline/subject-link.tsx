// A link to the object that a line of the timeline or of a comparison is about.
import { Link as RouterLink } from "wouter";
import { toUrl, useUiLocation } from "../navigation.ts";
import { locationOf, OBJECT_KINDS, type ObjectRef } from "../pool/object-kinds.ts";
import type { Subject } from "./types.ts";

/** The types of objects that only have a list. */
const LISTS: Readonly<Record<string, string>> = {
  master: "masters",
  namespace: "namespaces",
  secret: "secrets",
  role: "roles",
  maintenance: "maintenance",
};

function targetOf(subject: Subject) {
  const { type, id } = subject;
  const page = LISTS[type];
  if (page !== undefined) return { page, query: {} };
  if (!(type in OBJECT_KINDS)) return null;
  const kind = type as ObjectRef["kind"];
  if (id === "") return { page: OBJECT_KINDS[kind].list, query: {} };
  const listed = listedName(subject);
  return locationOf({ ...subject, kind, id: kind === "kubernetes" ? listed : id, name: listed });
}

/** The name under which the object's list has it. The timeline adds a namespace or a noun to some names. */
export function listedName({ type, id, name }: Subject): string {
  if (type === "container" || type === "kubernetes") return name.slice(name.lastIndexOf("/") + 1);
  if (type === "job") return id;
  return type === "volume" || type === "image" ? name.replace(/^(Volume|Image) /, "") : name;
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
  const target = targetOf(subject);
  if (target === null) return <strong>{subject.name}</strong>;
  return (
    <RouterLink className="subject" href={toUrl({ ...target, at: at ?? selected })}>
      {subject.name}
    </RouterLink>
  );
}
