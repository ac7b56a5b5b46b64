// Parses resource limits (setrlimit(2)) by Docker's and Mesos' names.
import type { RLimitInfo, RLimitInfoRLimitType } from "../types.ts";
import type { OptionsDraft } from "./draft.ts";
import type { ResourceLimit } from "./types.ts";

const NAMES = [
  ..."as core cpu data fsize locks memlock msgqueue".split(" "),
  ..."nice nofile nproc rss rtprio rttime sigpending stack".split(" "),
];

/** Follows "must be". */
export const EXPECTED_ULIMIT = `a limit such as "nofile=1024:4096", or "memlock=-1" for unlimited, with the soft limit at most the hard limit (names: ${NAMES.join(", ")})`;

const TYPES: ReadonlySet<string> = new Set(NAMES.map((name) => `RLIMIT_${name.toUpperCase()}`));

/** RLIM_INFINITY. A larger value is this number after floating-point rounding. */
const UNLIMITED = 2n ** 64n - 1n;

/** @param soft decimal; -1 for unlimited */
export function parseRlimit(name: string, soft: string, hard: string): ResourceLimit | undefined {
  const type = `RLIMIT_${name.toUpperCase()}`;
  const [low, high] = [parseAmount(soft), parseAmount(hard)];
  if (!TYPES.has(type) || low === undefined || high === undefined || low > high) return undefined;
  return { type, soft: `${low}`, hard: `${high}` };
}

/** Splits `nofile=1024:4096` or `nofile=4096`. The parts of other texts are empty. */
export function splitUlimit(text: string): {
  readonly name: string;
  readonly soft: string;
  readonly hard: string;
} {
  const [, name = "", soft = "", hard = soft] = /^\s*(\w+)\s*=\s*(-1|\d+)(?::(-1|\d+))?\s*$/.exec(text) ?? [];
  return { name, soft, hard };
}

export function parseUlimitText(text: string): ResourceLimit | undefined {
  const { name, soft, hard } = splitUlimit(text);
  return parseRlimit(name, soft, hard);
}

/** The last limit of a name counts. RLimitInfo cannot leave only the hard limit unlimited, so that gets the largest number. */
export function toRlimitInfo(ulimits: readonly string[]): RLimitInfo {
  const byType = new Map(
    ulimits.flatMap((text) => parseUlimitText(text) ?? []).map((each) => [each.type, each]),
  );
  const toNumber = (amount: string) => Math.min(Number(amount), Number.MAX_SAFE_INTEGER);
  const rlimits = [...byType.values()].map(({ type, soft, hard }) => ({
    type: type.replace("RLIMIT_", "RLMT_") as RLimitInfoRLimitType,
    ...(BigInt(soft) < UNLIMITED && { soft: toNumber(soft), hard: toNumber(hard) }),
  }));
  return { rlimits };
}

function parseAmount(text: string): bigint | undefined {
  if (text === "-1") return UNLIMITED;
  if (!/^\d{1,20}$/.test(text)) return undefined;
  const amount = BigInt(text);
  return amount > UNLIMITED ? UNLIMITED : amount;
}

/** Soft and hard must both be set, or both be omitted for unlimited. */
export function parseRlimitInfo(info: RLimitInfo, draft: OptionsDraft): void {
  for (const { type = "UNKNOWN", soft, hard } of info.rlimits ?? []) {
    const name = type.replace(/^RLMT_/, "");
    const isIncomplete = (soft === undefined) !== (hard === undefined);
    const limit = isIncomplete ? undefined : parseRlimit(name, `${soft ?? -1}`, `${hard ?? -1}`);
    if (limit === undefined)
      draft.unsupported.push(`the limit ${type} of ContainerInfo.rlimit_info with these values`);
    else
      draft.linux.rlimits = [
        ...(draft.linux.rlimits ?? []).filter((each) => each.type !== limit.type),
        limit,
      ];
  }
}
