// The marks of services, jobs, containers and Kubernetes clusters, which their schedulers record in their stores.

import { isWithin } from "../../frameworks/shared/definitions/paths.ts";
import { DOCKER_FRAMEWORK } from "../../kernel/built-in/frameworks.ts";
import type { UserRequest } from "../../kernel/user-request.ts";
import { identifyStore } from "../../state/built-in/principal.ts";
import type { StoreChanged } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { storeIdOf } from "../../state/stores.ts";
import type { MarkContent, Subject } from "./model.ts";
import { secretMarks } from "./secret-marks.ts";
import { serviceMarks } from "./service-marks.ts";
import { StoreChange } from "./store-change.ts";
import { atPath, ownedJob } from "./subjects.ts";
import { containerMarks, jobMarks, kubernetesMarks } from "./workload-marks.ts";

const READERS = new Map<string, (change: StoreChange) => readonly MarkContent[]>([
  ["marathon", serviceMarks],
  ["jobs", jobMarks],
  [DOCKER_FRAMEWORK, containerMarks],
  ["kubernetes", kubernetesMarks],
]);

export function storeMarks(event: StoreChanged, state: ClusterState): readonly MarkContent[] {
  const marks = [...recordMarks(event, state), ...secretMarks(event, state)];
  if (event.onBehalfOf === undefined) return marks;
  const entries = state.stores.all.get(storeIdOf(event.store))?.entries;
  const isService = (path: string): boolean => entries?.has(`wanted/${path}`) === true;
  return withRequests(
    marks,
    event.onBehalfOf.map((request) => withoutUnchanged(request, marks, isService)),
  );
}

/** The request for a group names all of its services, even those whose definitions stay the same. */
function withoutUnchanged(
  request: UserRequest,
  marks: readonly MarkContent[],
  isService: (path: string) => boolean,
): UserRequest {
  const isMarked = (path: string): boolean => marks.some(({ subject }) => subject.id === path);
  const isAbove = ({ subject }: MarkContent) => request.about.some((path) => isWithin(path, subject.id));
  // A release that changes only jobs marks the application.
  const hasMark = marks.some(
    (mark) => ["service", "application"].includes(mark.subject.type) && isAbove(mark),
  );
  if (request.action !== "changed service" || !hasMark) return request;
  return { ...request, about: request.about.filter((path) => isMarked(path) || !isService(path)) };
}

function recordMarks(event: StoreChanged, state: ClusterState): readonly MarkContent[] {
  const read = READERS.get(event.store.name);
  if (read === undefined || identifyStore(state, event.store).isNamesake) return [];
  const entries = state.stores.all.get(storeIdOf(event.store))?.entries ?? new Map();
  try {
    return read(new StoreChange(event, entries, state));
  } catch {
    // The values are not validated, and one of the wrong shape must not stop the history.
    return [];
  }
}

/** The kinds of marks that a user's request can cause. */
const REQUESTED_KINDS: ReadonlySet<string> = new Set(["deployment", "job", "container", "order"]);

/** A run succeeds by itself, also in the write that starts another one. */
function mayBeRequested({ kind, severity }: MarkContent): boolean {
  return REQUESTED_KINDS.has(kind) && !(kind === "job" && severity === "success");
}

/** Attributes the marks to the users who requested them. A request without a mark gets its own. */
function withRequests(
  marks: readonly MarkContent[],
  requests: readonly UserRequest[],
): readonly MarkContent[] {
  const unclaimed = new Map(requests.flatMap((request) => request.about.map((path) => [path, request])));
  const attributed = marks.map((mark) => {
    const { type, id, name } = mark.subject;
    const path = type === "kubernetes" || type === "secret" ? id : `/${name}`;
    const request = unclaimed.get(path);
    if (request === undefined || !mayBeRequested(mark)) return mark;
    unclaimed.delete(path);
    return { ...mark, by: request.principal };
  });
  // A request about a service also names the groups that it creates.
  const isGroup = (path: string): boolean => marks.some(({ subject }) => subject.id.startsWith(`${path}/`));
  const rest = [...unclaimed].filter(([path]) => !isGroup(path));
  return [...attributed, ...rest.flatMap(([path, request]) => requestMark(path, request) ?? [])];
}

const SUBJECT_TYPES: readonly Subject["type"][] = ["job", "container", "kubernetes", "network", "volume"];
const ACTIONS = new Map([
  ["killed instances of", "instances killed"],
  ["restarted a member of", "member restarted"],
  ["replaced a member of", "member replaced"],
  ["cancelled the deployment of", "deployment canceled"],
  ["marked a success of job", "marked as successful"],
  ["stopped a run of job", "run stopped"],
  ["changed networks of container", "networks changed"],
  ["got a kubeconfig for Kubernetes", "kubeconfig requested"],
  ["rolled back", "rolled back"],
  ["renewed the expiry of", "expiry renewed"],
  ["promoted the canaries of", "canaries promoted"],
]);

/** Turns "kim stopped container /shop/db" into "shop/db stopped by kim". */
function requestMark(path: string, { principal, action }: UserRequest): MarkContent | null {
  const [verb = "", ...nouns] = action.toLowerCase().split(" ");
  const fallback = action === "renewed the expiry of" ? "application" : "service";
  const type = SUBJECT_TYPES.find((each) => each === nouns.at(-1)) ?? fallback;
  // The master's own events mark these.
  if (type === "volume" && verb === "removed") return null;
  const owned = type === "job" ? ownedJob(path.slice(1).replaceAll("/", ".")) : atPath(type, path);
  const noun = type === "service" || type === "job" ? "" : `${nouns.join(" ")} `;
  const text = ACTIONS.get(action) ?? `${type === "kubernetes" ? "Kubernetes " : noun}${verb}`;
  return { ...owned, kind: "order", severity: "neutral", action: text, by: principal };
}
