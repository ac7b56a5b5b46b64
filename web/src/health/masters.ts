// Combines what the log has recorded about the masters with their live statuses.
import type { Output } from "../../../src/contract/calls/route-request.ts";
import type { View } from "../api/views.ts";

export type Expiry = MastersView["expiries"][number];

export type MasterStatus = Output<"ANY /tepui/v1/status">;
type Member = MasterStatus["members"][number];

export interface MasterStatuses {
  /** Of the master that served the UI. */
  readonly own: MasterStatus;
  /** "unknown" if the request was refused or timed out, which says nothing about the master. */
  readonly byId: Readonly<Record<string, MasterStatus | "unreachable" | "unknown">>;
}

export type MastersView = Pick<View<"masters">, "leader" | "conditions" | "expiries">;

export interface Master {
  readonly id: string;
  /** Empty for a former member. */
  readonly apiAddress: string;
  readonly role: "leader" | "follower" | "candidate" | "learner";
  readonly state: "healthy" | "lagging" | "down";
  /** When the state was recorded, if it was. */
  readonly since?: number | undefined;
  readonly diskPressure: NonNullable<MasterStatus["disk"]>["pressure"];
  /** Live only, like `status`: the committed entries that it lacks. */
  readonly lag?: number | undefined;
  readonly status?: MasterStatus | undefined;
}

export interface Masters {
  readonly leader: { readonly id: string; readonly term: number } | null;
  readonly all: readonly Master[];
  /** Of clients, and of the masters' own certificate files. */
  readonly expiries: readonly (Expiry & { readonly master?: string })[];
}

/** The log names the voters only while one of them has a problem. Otherwise the present members stand in. */
export function recordedMasters(view: MastersView, { members }: MasterStatus): Masters {
  const voters = view.conditions.findLast((each) => each.voters !== undefined)?.voters;
  const named = [...view.conditions, ...(view.leader === null ? [] : [view.leader])].map(({ id }) => id);
  const ids = new Set([...(voters ?? members.map(({ id }) => id)), ...named]);
  const all = [...ids].sort().map((id) => {
    const isLearner = voters?.includes(id) === false;
    const role = id === view.leader?.id ? "leader" : isLearner ? "learner" : "follower";
    const apiAddress = members.find((each) => each.id === id)?.apiAddress ?? "";
    return { id, apiAddress, role, ...recordedHealth(view, id) } as const;
  });
  return { leader: view.leader, all, expiries: view.expiries };
}

function recordedHealth(
  { conditions }: MastersView,
  id: string,
): Pick<Master, "state" | "since" | "diskPressure"> {
  const find = (type: string) => conditions.find((each) => each.id === id && each.type === type);
  const [down, lagging] = [find("down"), find("lagging")];
  return {
    state: down ? "down" : lagging ? "lagging" : "healthy",
    since: (down ?? lagging)?.since,
    diskPressure: find("disk-full") ? "full" : find("disk-low") ? "low" : "none",
  };
}

export function liveMasters(view: MastersView, statuses: MasterStatuses): Masters {
  const { leader, term, members } = statuses.own;
  const all = members.map((member) => liveMaster(member, view, statuses));
  const files = all.flatMap(({ id, status }) =>
    (status?.expiries ?? [])
      .filter(({ what }) => what.startsWith("--"))
      .map((each) => ({ ...each, master: id })),
  );
  return { leader: leader && { id: leader.id, term }, all, expiries: [...files, ...view.expiries] };
}

function liveMaster(
  { id, apiAddress, kind }: Member,
  view: MastersView,
  { own, byId }: MasterStatuses,
): Master {
  const statusOf = (name = "") => (typeof byId[name] === "object" ? byId[name] : undefined);
  const [status, leader] = [statusOf(id), statusOf(own.leader?.id)];
  const progress = leader?.members.find((each) => each.id === id)?.progress;
  const recorded = recordedHealth(view, id);
  // The leader knows best: Raft may reach a master whose API is slow, or the reverse.
  const isUp = progress?.isResponding ?? (byId[id] === "unknown" ? recorded.state !== "down" : !!status);
  const lag = leader && progress ? Math.max(0, leader.commitIndex - progress.match) : undefined;
  const isLagging = lag !== 0 && view.conditions.some((each) => each.id === id && each.type === "lagging");
  const state = isUp ? (isLagging ? "lagging" : "healthy") : "down";
  const voterRole = status?.role.endsWith("candidate") ? "candidate" : "follower";
  return {
    id,
    apiAddress,
    state,
    status,
    role: id === own.leader?.id ? "leader" : kind === "learner" ? "learner" : voterRole,
    since: state === recorded.state ? recorded.since : undefined,
    lag: isUp ? lag : undefined,
    diskPressure: status?.disk?.pressure ?? recorded.diskPressure,
  };
}
