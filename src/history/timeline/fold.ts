// Folds repeated and related marks into one. All lists are newest first.

import { formatCount } from "../../kernel/text/format-count.ts";
import { listNames } from "../../kernel/text/list-names.ts";
import { MARKS_SAMPLED_MAX } from "../limits.ts";
import { countOf, listedAt, type Mark } from "./model.ts";
import { combineDetails, hostsText } from "./tallies.ts";

/** Longer than the longest default backoff of a crashing service. */
export const REPEAT_GAP_MS = 15 * 60_000;
/** Similar marks of different objects are combined if they are this close in time, and at least this many. */
const BURST_GAP_MS = 60_000;
const BURST_SIZE_MIN = 3;

/** A change that lists its fields repeats no other. Nor does a release or a removal, whose name may be used again. */
export function repeatKey({ subject, action, by, change, index }: Mark): string {
  const isUnique = change?.fields !== undefined || subject.type === "application";
  return `${subject.type} ${subject.id} ${action} ${by} ${isUnique ? index : ""}`;
}

/** Returns a `repeatKey` that changes at a service's deployments, so that crashes before and after one stay apart. */
function keyPerDeployment(): (mark: Mark) => string {
  const latest = new Map<string, string>();
  return (mark) => {
    const { kind, severity, subject, action } = mark;
    if (kind === "deployment" && severity === "neutral") latest.set(subject.id, action);
    return `${repeatKey(mark)} ${latest.get(subject.id)}`;
  };
}

export function foldMarks(marks: readonly Mark[]): readonly Mark[] {
  const repeats = groupRuns(foldOutages(marks), keyPerDeployment(), REPEAT_GAP_MS).map(merge);
  return groupRuns(repeats, burstKey, BURST_GAP_MS)
    .flatMap((group) => (countSubjects(group) < BURST_SIZE_MIN ? group : [mergeBurst(group)]))
    .sort((a, b) => listedAt(b, firstOf(b)).index - listedAt(a, firstOf(a)).index);
}

/** Returns all changes and a sample of the other marks, in their order. */
export function summarizeMarks(marks: readonly Mark[]): readonly Mark[] {
  const others = marks.filter(({ change }) => change === undefined);
  const sample = new Set(downsampleMarks(others, MARKS_SAMPLED_MAX));
  return marks.filter((mark) => mark.change !== undefined || sample.has(mark));
}

type Group = [Mark, ...Mark[]];

/** Groups the marks of one key that are adjacent or at most `gapMs` apart. A null key matches nothing. */
function groupRuns(marks: readonly Mark[], keyOf: (mark: Mark) => string | null, gapMs: number): Group[] {
  const groups: Group[] = [];
  const open = new Map<string, { readonly group: Group; readonly position: number; readonly wall: number }>();
  for (const [position, mark] of marks.entries()) {
    const key = keyOf(mark);
    const last = key === null ? undefined : open.get(key);
    const isJoined = last !== undefined && (last.position === position - 1 || last.wall - mark.wall <= gapMs);
    const group: Group = isJoined ? last.group : [mark];
    if (isJoined) group.push(mark);
    else groups.push(group);
    if (key !== null) open.set(key, { group, position, wall: firstOf(mark).wall });
  }
  return groups;
}

function firstOf({ repeats, index, wall }: Mark) {
  return repeats?.first ?? { index, wall };
}

function merge(group: Group): Mark {
  const [newest] = group;
  if (group.length === 1) return newest;
  const count = group.reduce((sum, mark) => sum + countOf(mark), 0);
  const first = group.map(firstOf).reduce((a, b) => (b.index < a.index ? b : a));
  return { ...newest, ...combineDetails(group, count), repeats: { count, first } };
}

/** The workloads that a framework declares have its id and their own names. */
export function parentKey({ parent }: Mark): string {
  return `${parent?.id} ${parent?.name}`;
}

function burstKey(mark: Mark): string | null {
  const { subject, parent, action, by } = mark;
  if (subject.type === "agent") return `agent ${action} ${by}`;
  return parent === undefined || mark.change?.fields !== undefined
    ? null
    : `${parentKey(mark)} ${action} ${by}`;
}

function countSubjects(group: Group): number {
  return new Set(group.map(({ subject }) => subject.id)).size;
}

function mergeBurst(group: Group): Mark {
  const merged = merge(group);
  const { subject, parent, action } = merged;
  const objects = formatCount(countSubjects(group), subject.type);
  const count = countOf(merged) > countSubjects(group) ? countOf(merged) : 1;
  const names = listNames([...new Set(group.map((mark) => mark.subject.name))]);
  const detail = [names, hostsText(group)].filter(Boolean).join("; ");
  const line = { ...merged, repeats: { count, first: firstOf(merged) }, detail };
  if (parent !== undefined)
    return { ...line, subject: parent, action: `${objects} ${action.replace(`${subject.type} `, "")}` };
  // After a colon come the effects of one agent's outage.
  const each = action.includes(":") ? " on each" : "";
  return { ...line, subject: { type: subject.type, id: "", name: objects }, action: action + each };
}

/** Moves the lost and replaced tasks of an unreachable agent into the agent's mark. */
function foldOutages(marks: readonly Mark[]): readonly Mark[] {
  const effects = new Map<Mark, Mark[]>();
  const absorbed = new Set<Mark>();
  const related = marks.filter(({ outage }) => outage !== undefined).toReversed();
  for (const own of Map.groupBy(related, ({ outage }) => outage?.agentId).values()) {
    let [lost, current]: [Mark[], Mark[] | undefined] = [[], undefined];
    for (const mark of own) {
      // The log has the lost tasks before the agent's event, and the replacements after it.
      if (mark.outage?.effect === "lost") lost.push(mark);
      else if (mark.outage?.effect === "replaced") current?.push(mark);
      else {
        [current, lost] = [lost, []];
        effects.set(mark, current);
      }
    }
  }
  for (const own of effects.values()) for (const mark of own) absorbed.add(mark);
  return marks.flatMap((mark) => (absorbed.has(mark) ? [] : withEffects(mark, effects.get(mark) ?? [])));
}

function withEffects(mark: Mark, effects: readonly Mark[]): Mark {
  if (effects.length === 0) return mark;
  const count = (effect: string): number =>
    effects.reduce((sum, each) => sum + (each.outage?.effect === effect ? countOf(each) : 0), 0);
  const [lost, replaced] = [count("lost"), count("replaced")];
  const outcome =
    replaced >= lost
      ? `${formatCount(replaced, "task")} marked for replacement`
      : `${formatCount(lost, "task")} affected${replaced === 0 ? "" : `, ${replaced} marked for replacement`}`;
  const names = new Set(effects.map(({ subject, parent }) => (parent ?? subject).name));
  return { ...mark, action: `${mark.action}: ${outcome}`, detail: listNames([...names]) };
}

/** Keeps at most `count` marks, spread evenly. Elections and agents have priority, then the rest of the warnings. */
export function downsampleMarks(marks: readonly Mark[], count: number): readonly Mark[] {
  if (marks.length <= count) return marks;
  const rankOf = ({ kind, subject, severity }: Mark): number => {
    if (severity === "neutral" || severity === "success") return kind === "election" ? 0 : 2;
    return kind === "election" || subject.type === "agent" ? 0 : 1;
  };
  const ranks = [...Map.groupBy(marks, rankOf)].sort(([a], [b]) => a - b).map(([, own]) => own);
  const kept = new Set<Mark | undefined>();
  for (const [position, own] of ranks.entries()) {
    // No rank takes everything, so that a crash loop does not hide the deployment that caused it.
    const later = ranks.slice(position + 1).reduce((sum, { length }) => sum + length, 0);
    const room = count - kept.size;
    const share = Math.min(own.length, room - Math.min(later, Math.floor(room / 2)));
    for (let i = 0; i < share; i++) kept.add(own[Math.floor((i * own.length) / share)]);
  }
  return marks.filter((mark) => kept.has(mark));
}
