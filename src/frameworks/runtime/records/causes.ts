// The schemas of the causes that several frameworks store.
import type { KillReason } from "../../../kernel/declarations/kill-cause.ts";
import type { Skip } from "../../../kernel/declarations/skips.ts";
import { code, type Exact, flag, list, number, record, string } from "./schemas.ts";

export const kill: Exact<KillReason> = record({ cause: code() }, { detail: string });

export const skips: Exact<readonly Skip[]> = list(
  record<Skip>(
    { reason: code(), count: number, firstAt: number, lastAt: number },
    { about: string, hasMore: flag },
  ),
);
