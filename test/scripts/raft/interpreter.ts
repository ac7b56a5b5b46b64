// Runs a script's commands against a cluster of cores and records everything that happens.
import { asTerm } from "../../../src/kernel/ids.ts";
import type { Output } from "../../../src/raft/io.ts";
import type { CoreTuning } from "../../../src/raft/limits.ts";
import { groupIdOf } from "../../../src/raft/membership/group-id.ts";
import type { Message } from "../../../src/raft/messages.ts";
import type { MembershipChange } from "../../../src/raft/types.ts";
import {
  CoreCluster,
  entriesOfTerms,
  formatEntry,
  formatMembership,
  type Member,
  memberId,
  numberOf,
} from "../../unit/raft/support/core-cluster.ts";

type Command = (run: Interpreter, args: readonly string[]) => void;

/** Each command gets the arguments after its name. Members are identified by number. */
const COMMANDS: Readonly<Record<string, Command>> = {
  /** cluster SIZE [MAX_APPEND_BYTES] */
  cluster: (run, [size, bytes]) =>
    run.createCluster(Number(size), { messageBytesMax: Number(bytes ?? 1_000_000) }),
  /** unbootstrapped SIZE: like `cluster`, but without a group id yet */
  unbootstrapped: (run, [size]) => run.createCluster(Number(size), {}, false),
  /**
   * existing-group MEMBER [PEER]: PEER belongs to a group and has connected; without PEER, none is connected any longer
   */
  "existing-group": (run, [number, peer]) => {
    const member = peer === undefined ? null : memberId(Number(peer));
    run.cluster.input(Number(number), { kind: "existing-group", peer: member });
  },
  /** groups: prints each member's group id */
  groups: (run) => run.groups(),
  /** quiet COMMAND…: runs the command without output */
  quiet: (run, args) => run.quietly(args.join(" ")),
  /** log MEMBER TERM-OF-EACH-ENTRY…: the member restarts with this log on disk */
  log: (run, [number, ...terms]) => run.rewriteLog(Number(number), terms.map(Number)),
  campaign: (run, [number]) => run.cluster.campaign(Number(number)),
  tick: (run, [number, count]) => run.cluster.tick(Number(number), Number(count ?? 1)),
  propose: (run, [number, ...texts]) => {
    run.cluster.propose(Number(number), ...texts);
  },
  /** deliver [KIND] [FROM>TO]: delivers the oldest matching message */
  deliver: (run, args) => run.deliver(args),
  /** settle: delivers messages until none is in flight */
  settle: (run) => run.settle(),
  /** drop [KIND] [FROM>TO]: drops all matching messages */
  drop: (run, args) => run.drop(args),
  /** cut MEMBER…: partitions these members from the others */
  cut: (run, numbers) => run.cut(numbers.map(Number)),
  heal: (run) => run.cut([]),
  /** hold: from now on, writes become durable only on `persist MEMBER` */
  hold: (run) => {
    run.cluster.autoPersist = false;
  },
  persist: (run, [number, count]) =>
    run.cluster.persist(Number(number), Number(count ?? Number.POSITIVE_INFINITY)),
  crash: (run, [number]) => run.cluster.crash(Number(number)),
  restart: (run, [number]) => run.cluster.restart(Number(number)),
  snapshot: (run, [number]) => run.cluster.snapshot(Number(number)),
  transfer: (run, [number, to]) => {
    run.cluster.input(Number(number), { kind: "transfer", to: memberId(Number(to)) });
  },
  read: (run, [number, id]) => {
    run.cluster.input(Number(number), { kind: "read-index", ids: [Number(id)] });
  },
  /** add LEADER MEMBER: starts the member and adds it as a learner */
  add: (run, [leader, member]) => {
    run.cluster.join(Number(member));
    const id = memberId(Number(member));
    run.change(leader, { kind: "add-learner", id, contact: { raftAddress: id, apiAddress: "" } });
  },
  promote: (run, [leader, id]) => run.change(leader, { kind: "promote", id: memberId(Number(id)) }),
  remove: (run, [leader, id]) => run.change(leader, { kind: "remove", id: memberId(Number(id)) }),
  /** wipe MEMBER: restarts it with an empty disk */
  wipe: (run, [number]) => run.cluster.wipe(Number(number)),
  /** corrupt MEMBER INDEX [END]: restarts it with the log truncated at INDEX; with END it knows its last entry */
  corrupt: (run, [number, index, end]) =>
    run.cluster.corrupt(Number(number), Number(index), end !== undefined),
  /** lose MEMBER INDEX: restarts it with the entries from INDEX on silently lost */
  lose: (run, [number, index]) => run.cluster.loseTail(Number(number), Number(index)),
  /** gone MEMBER OTHER: its driver reports that OTHER's process is dead */
  gone: (run, [number, other]) => {
    run.cluster.input(Number(number), { kind: "leader-gone", member: memberId(Number(other)) });
  },
  unreachable: (run, [number, other]) => {
    run.cluster.input(Number(number), { kind: "unreachable", member: memberId(Number(other)) });
  },
  /** pause MEMBER [TICKS]: reports a process pause */
  pause: (run, [number, ticks]) => {
    run.cluster.input(Number(number), { kind: "clock-skipped", ticks: Number(ticks ?? 0) });
  },
  /** run TICKS: ticks all members together and delivers all messages */
  run: (run, [ticks]) => run.runTicks(Number(ticks)),
  state: (run) => run.state(),
  /** progress LEADER: prints its followers' progress */
  progress: (run, [number]) => run.progress(Number(number)),
};

/** Returns the script with its comments and commands unchanged and its output regenerated. */
export function rerun(script: string): string {
  const run = new Interpreter();
  const lines: string[] = [];
  for (const line of script.split("\n")) {
    if (line.startsWith("> ")) lines.push(line, ...run.execute(line.slice(2)).map((output) => `  ${output}`));
    else if (!line.startsWith("  ")) lines.push(line);
  }
  return lines.join("\n");
}

class Interpreter {
  cluster: CoreCluster = new CoreCluster(1);
  private output: string[] = [];
  private isolated: ReadonlySet<number> = new Set();

  execute(line: string): readonly string[] {
    const [name = "", ...args] = line.split(" ");
    const command = COMMANDS[name];
    if (command === undefined) throw new Error(`unknown command: ${line}`);
    this.output = [];
    command(this, args);
    return this.output;
  }

  quietly(line: string): void {
    const output = [...this.output];
    this.execute(line);
    this.output = output;
  }

  runTicks(ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      for (const { id, up } of this.cluster.members.values()) if (up) this.cluster.tick(numberOf(id));
      this.settle();
    }
  }

  change(leader: string | undefined, change: MembershipChange): void {
    this.cluster.input(Number(leader), { kind: "change-membership", change });
  }

  progress(number: number): void {
    const { role } = this.cluster.core(number);
    if (role.kind !== "leader") return;
    for (const [id, { match, next, mode, inflight }] of role.progress) {
      this.output.push(`${id} ${mode.kind} match ${match} next ${next} inflight ${inflight.length}`);
    }
  }

  groups(): void {
    for (const { id, core } of this.cluster.members.values())
      this.output.push(`${id} ${groupIdOf(core)?.slice(0, 4) ?? "none"}`);
  }

  createCluster(size: number, overrides: Partial<CoreTuning>, bootstrapped = true): void {
    const tuning = { snapshotWindowChunks: 2, ...overrides };
    this.cluster = new CoreCluster(size, { tuning, bootstrapped });
    this.cluster.chunkBytes = 40;
    this.cluster.watch = (member, output) => this.output.push(...formatOutput(member, output));
  }

  rewriteLog(number: number, terms: readonly number[]): void {
    const { disk } = this.cluster.member(number);
    disk.entries = entriesOfTerms(...terms);
    disk.hardState = { term: asTerm(terms.at(-1) ?? 0), votedFor: null, healing: false };
    this.cluster.restart(number);
  }

  deliver(args: readonly string[]): void {
    const matches = filterOf(args);
    const message = this.cluster.network.find(matches);
    if (message === undefined) {
      this.output.push("nothing to deliver");
      return;
    }
    this.output.push(`deliver ${formatMessage(message)}`);
    this.cluster.deliverOne((other) => other === message);
  }

  settle(): void {
    for (let i = 0; i < 1000; i++) {
      this.cluster.drop((message) => this.crossesPartition(message));
      if (!this.cluster.deliverOne()) return;
    }
    throw new Error("messages are still in flight after 1000 deliveries");
  }

  drop(args: readonly string[]): void {
    const matches = filterOf(args);
    for (const message of this.cluster.network.filter(matches))
      this.output.push(`drop ${formatMessage(message)}`);
    this.cluster.drop(matches);
  }

  cut(numbers: readonly number[]): void {
    this.isolated = new Set(numbers);
  }

  state(): void {
    for (const member of this.cluster.members.values()) this.output.push(formatMemberState(member));
  }

  private crossesPartition({ from, to }: Message): boolean {
    return this.isolated.has(numberOf(from)) !== this.isolated.has(numberOf(to));
  }
}

function filterOf(args: readonly string[]): (message: Message) => boolean {
  const route = args.find((word) => word.includes(">"))?.split(">");
  const kind = args.find((word) => !word.includes(">"));
  return (message) =>
    (kind === undefined || message.kind === kind) &&
    (route === undefined || (message.from === `m${route[0]}` && message.to === `m${route[1]}`));
}

function formatMemberState({ core, up, disk }: Member): string {
  if (!up) return `${core.self} down, on disk ${disk.entries.map(formatEntry).join(" ")}`;
  const base = core.log.baseIndex === 0 ? "" : `[..${core.log.baseIndex}] `;
  const log = core.log.entries.map(formatEntry).join(" ");
  return `${core.self} ${core.role.kind} term ${core.term} commit ${core.commit} log ${base}${log}`;
}

function formatOutput(member: Member, output: Output): string[] {
  const lines: string[] = [];
  const { roleChange, write, restore, committed, proposal, change, membership, changed } = output;
  if (roleChange !== null) {
    const of = roleChange.leader === null || roleChange.role === "leader" ? "" : ` of ${roleChange.leader}`;
    lines.push(`is ${roleChange.role}${of} in term ${roleChange.term}`);
  }
  if (proposal !== null && !proposal.ok) lines.push(`rejects: ${proposal.reason}`);
  if (change !== null && !change.ok) lines.push(`rejects: ${change.reason}`);
  if (membership !== null) lines.push(`is in ${formatMembership(membership)}`);
  if (write !== null) lines.push(formatWrite(write));
  for (const message of output.messages) lines.push(`sends ${formatMessage(message)}`);
  for (const received of output.receive)
    lines.push(`receives: ${received.kind} of snapshot ${received.meta.index}`);
  if (restore !== null) lines.push(`restores snapshot ${restore.index}`);
  if (committed.length > 0)
    lines.push(`commits ${committed.map((entry) => `${entry.index}=${formatEntry(entry)}`).join(" ")}`);
  if (changed !== null) lines.push(`has changed the membership to ${formatMembership(changed)}`);
  if (output.logEvents.some(({ event }) => event === "raft.bootstrap-blocked"))
    lines.push("does not bootstrap");
  for (const { event, fields } of output.logEvents)
    if (event === "raft.log-repaired") lines.push(`is repaired (${fields.kind})`);
  if (output.conflict !== null) lines.push(`must exit: ${output.conflict}`);
  for (const read of output.reads)
    lines.push(`read ${read.id}: ${read.ok ? `at ${read.index}` : read.reason}`);
  return lines.map((line) => `${member.id} ${line}`);
}

function formatWrite(write: NonNullable<Output["write"]>): string {
  const parts: string[] = [];
  if (write.hardState !== null) {
    const { term, votedFor, healing } = write.hardState;
    parts.push(`term ${term} vote ${votedFor ?? "none"}${healing ? " healing" : ""}`);
  }
  if (write.resetTo !== null) parts.push(`reset to ${write.resetTo.index}`);
  if (write.entries.length > 0)
    parts.push(write.entries.map((entry) => `${entry.index}=${formatEntry(entry)}`).join(" "));
  if (parts.length === 0) parts.push(`commit ${write.commit}`);
  return `writes #${write.number}: ${parts.join(", ")}`;
}

function formatMessage(message: Message): string {
  const head = `${message.from}>${message.to} ${message.kind} term ${message.term}`;
  return [head, ...formatMessageFields(message)].join(" ");
}

function formatMessageFields(message: Message): readonly string[] {
  switch (message.kind) {
    case "pre-vote":
      return [`for ${message.forTerm} last ${message.lastIndex}/${message.lastTerm}`];
    case "vote":
      return [`last ${message.lastIndex}/${message.lastTerm}${message.transfer ? " (transfer)" : ""}`];
    case "pre-vote-reply":
      return [`for ${message.forTerm} ${message.granted ? "granted" : "refused"}`];
    case "vote-reply":
      return [message.granted ? "granted" : "refused"];
    case "append":
      return [
        `prev ${message.prevIndex}/${message.prevTerm} commit ${message.commit}`,
        `[${message.entries.map(formatEntry).join(" ")}]`,
      ];
    case "append-accepted":
      return [`match ${message.match}`];
    case "append-rejected":
      return [`prev ${message.prevIndex} hint ${message.hintIndex}/${message.hintTerm}`];
    case "heartbeat":
      return [`commit ${message.commit} round ${message.round}`];
    case "heartbeat-reply":
      return [`round ${message.round}`];
    case "snapshot-chunk":
      return [`at ${message.meta.index} offset ${message.offset}${message.done ? " done" : ""}`];
    case "snapshot-progress":
      return [`at ${message.index} offset ${message.offset}`];
    case "timeout-now":
      return [];
    case "repair-request":
      return [message.amnesia ? `amnesia round ${message.round}` : "damage"];
    case "repair-target":
      return [`up to ${message.index}`];
    case "commit-conflict":
      return [`${message.index}/${message.entryTerm} is committed`];
  }
}
