// The response to GET /tepui/v1/status, as the CLI reads it.
import type { Output } from "../../contract/calls/route-request.ts";

type Current = Output<"ANY /tepui/v1/status">;
type Member = Current["members"][number];
type Always =
  | "self"
  | "role"
  | "term"
  | "leader"
  | "ready"
  | "groupId"
  | "events"
  | `${"commit" | "applied" | "last"}Index`;

/** `tepui upgrade check` also reads the masters of older releases, which omit the optional fields. */
export interface MasterStatus extends Pick<Current, Always>, Partial<Omit<Current, Always | "members">> {
  readonly members: readonly (Pick<Member, "apiAddress" | "kind"> & { id: string; raftAddress?: string })[];
}
