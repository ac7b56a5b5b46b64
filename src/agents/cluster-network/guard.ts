// Makes isolation fail closed. Routing rules, which no firewall reload touches, discard every forwarded packet from or to
// the cluster network unless the nftables table has marked it. The mark changes with each change of the table, so a saved
// copy of the table, whose members may be out of date, lets nothing through either.
import { randomInt } from "node:crypto";
import { queryIp, type Repair, repairWith, runBatch, sysctlRepairs } from "../networks/host-repairs.ts";
import { NFT_FROM_INPUT, runOrThrow } from "../networks/programs.ts";
import { GUARD_PRIORITY, MARK_MASK, MARK_STEP } from "./limits.ts";

/** From `ip -json rule`. */
interface Rule {
  readonly priority: number;
  readonly src?: string;
  readonly srclen?: number;
  readonly dst?: string;
  readonly dstlen?: number;
  readonly fwmark?: string;
  readonly iif?: string;
  readonly action?: string;
  readonly table?: string;
  readonly not?: null;
  readonly nop?: null;
}

export interface Guard {
  /** The agent's rules, as arguments of `ip rule`. */
  readonly rules: readonly string[];
  readonly marks: readonly number[];
  /** The range that the rules protect. */
  readonly range: string | undefined;
  /** The priority of another program's rule that routes all packets before the agent's rules see them. */
  readonly bypass: number | undefined;
}

const [MARKED, OWN, DISCARD, END] = [0, 1, 2, 3].map((i) => GUARD_PRIORITY + i);
const END_RULE = `priority ${END} nop`;
/** The host's own packets. */
const OWN_RULE = `priority ${OWN} iif lo goto ${END}`;

export function hex(mark: number): string {
  return `0x${mark.toString(16)}`;
}

function markRule(mark: number): string {
  return `priority ${MARKED} fwmark ${hex(mark)}/${hex(MARK_MASK)} goto ${END}`;
}

function discardRule(direction: "from" | "to", range: string): string {
  return `priority ${DISCARD} ${direction} ${range} blackhole`;
}

/** systemd-networkd removes the rules of other programs unless their protocol is `kernel`. */
const add = (rule: string) => `rule add ${rule} protocol kernel`;
const remove = (rule: string) => `rule delete ${rule}`;

/** Counts on from the marks in use, so that a mark returns as late as possible. */
export function nextMark(used: readonly number[]): number {
  const count = MARK_MASK / MARK_STEP;
  let mark = used.at(-1) ?? MARK_STEP * (1 + randomInt(count));
  while (used.includes(mark)) mark = (mark % MARK_MASK) + MARK_STEP;
  return mark;
}

export async function readGuard(): Promise<Guard> {
  const [all] = await queryIp<[Rule]>(["rule show"], ["-4"]);
  const marks = all.flatMap(({ priority, fwmark }) =>
    priority === MARKED && fwmark ? [Number(fwmark)] : [],
  );
  const discards = all
    .filter(({ priority, action }) => priority === DISCARD && action === "blackhole")
    .map(({ src, srclen, dst, dstlen }) =>
      dst === undefined ? (["from", `${src}/${srclen}`] as const) : (["to", `${dst}/${dstlen}`] as const),
    );
  const own = marks.filter((mark) => mark % MARK_STEP === 0);
  const rules = [
    ...discards.map(([direction, range]) => discardRule(direction, range)),
    ...own.map(markRule),
    ...(all.some(({ priority, iif }) => priority === OWN && iif === "lo") ? [OWN_RULE] : []),
    ...(all.some(({ priority, nop }) => priority === END && nop === null) ? [END_RULE] : []),
  ];
  const bypass = all.find(
    ({ priority, table = "local", src, dst, iif, fwmark, not }) =>
      priority < GUARD_PRIORITY &&
      table !== "local" &&
      (not === null || (src === "all" && !dst && !iif && !fwmark)),
  );
  return { rules, marks: own, range: discards[0]?.[1], bypass: bypass?.priority };
}

/** The exceptions come first, so that a running network has no gap. */
export async function guardRepairs(
  { rules }: Guard,
  range: string,
  mark: number,
): Promise<readonly Repair[]> {
  const wanted = [END_RULE, OWN_RULE, markRule(mark), discardRule("from", range), discardRule("to", range)];
  return [
    // The kernel's reverse path filter consults the rules too, and by default without the mark.
    ...(await sysctlRepairs("conf/all/src_valid_mark")),
    ...repairWith("ip", "the routing rules of the cluster network are missing or out of date", [
      ...wanted.filter((rule) => !rules.includes(rule)).map(add),
      ...rules.filter((rule) => !wanted.includes(rule)).map(remove),
    ]),
  ];
}

/**
 * Runs an nftables transaction that makes the table set `mark`. The mark is admitted before, and `oldMark` is revoked
 * afterwards. One shell runs all three steps, because Node needs longer to start a process than `ip` needs to run.
 */
export async function commitWithMark(script: string, mark: number, oldMark?: number): Promise<void> {
  const commands = [
    `ip ${add(markRule(mark))}`,
    `${NFT_FROM_INPUT} || { ip ${remove(markRule(mark))}; exit 1; }`,
    ...(oldMark === undefined ? [] : [`ip ${remove(markRule(oldMark))}`]),
  ];
  await runOrThrow(["sh", "-ec", commands.join("\n")], {}, `${script}\n`);
}

export function removeGuard({ rules }: Guard): Promise<void> {
  return runBatch("ip", rules.map(remove));
}
