// The debugger's commands that query the current position or a range of the log.
import { bisect, differencesOf, differenceText, entriesUpTo, isMeant, sightOf } from "../debugger/index.ts";
import { exportSlice } from "../host/log-slice.ts";
import { pushAll } from "../kernel/lists.ts";
import { encodeSnapshot } from "../state/snapshot.ts";
import { eventsOf, type ShownEvent } from "./debug-looks.ts";
import { moved } from "./debug-moves.ts";
import {
  entryAt,
  eventTestOf,
  expressionOf,
  indexOf,
  momentOf,
  type Reply,
  type Session,
  wordsOf,
} from "./debug-session.ts";

/** The default number of events for `list`. */
const EVENTS_LISTED = 20;

export async function valueReply(session: Session, rest: string): Promise<Reply> {
  const asked = expressionOf(session, rest);
  const value = await session.history.past.look(session.at, (state) => asked.of(state));
  return { json: value, lines: [String(value ?? "none")] };
}

export async function whyReply(session: Session, rest: string): Promise<Reply> {
  const [subject = "", needs] = wordsOf(rest);
  const query = { at: momentOf(session), subject, ...(needs === undefined ? {} : { needs }) };
  const { status, value } = await session.history.ask({ path: "why", query });
  if (status !== 200 || !Array.isArray(value)) throw new Error(String(value));
  const reports = value as readonly { readonly text: readonly string[] }[];
  return {
    json: reports,
    lines: reports
      .filter(({ text }) => text.length > 0)
      .flatMap(({ text }, i) => [...(i === 0 ? [] : [""]), ...text]),
  };
}

export async function differencesReply(session: Session, rest: string): Promise<Reply> {
  const { past } = session.history;
  const [from, to] = await Promise.all(wordsOf(rest).map((word) => indexOf(session, word)));
  const before = from ?? Math.max(past.first, session.at - 1);
  const after = to ?? session.at;
  const differences = differencesOf(await past.look(before, sightOf), await past.look(after, sightOf));
  const lines = differences.map(differenceText);
  const head = `From ${before} to ${after}`;
  return {
    json: { from: before, to: after, differences },
    lines: lines.length === 0 ? [`${head}: no relevant changes`] : [head, ...lines],
  };
}

export async function eventsReply(session: Session, rest: string): Promise<Reply> {
  const [, count, what = ""] = /^\s*(\d{1,6})?(?:\s+|$)?(.*)$/s.exec(rest) ?? [];
  const wanted = count === undefined ? EVENTS_LISTED : Number(count);
  const test = await eventTestOf(session, what);
  const found: ShownEvent[] = [];
  for await (const entry of entriesUpTo(session.history.past, session.at)) {
    const isWanted = entry.content.events.map((event) => test === null || isMeant(event, test));
    if (isWanted.includes(true))
      pushAll(
        found,
        eventsOf(entry)
          .filter((_, i) => isWanted[i])
          .reverse(),
      );
    if (found.length >= wanted) break;
  }
  const events = found.slice(0, wanted).reverse();
  const lines = events.map(({ index, time, text }) => `${index} ${time} ${session.names.in(text)}`);
  return {
    json: events,
    lines:
      lines.length === 0
        ? ["No matching events up to this position. Use continue to search forward."]
        : lines,
    ...(lines.length === 0 ? { isNothing: true } : {}),
  };
}

export async function breakReply(session: Session, rest: string): Promise<Reply> {
  const { past } = session.history;
  const [, condition = "", from, to] = /^(.*?)(?:\s+from\s+(\S+))?(?:\s+to\s+(\S+))?\s*$/s.exec(rest) ?? [];
  const asked = expressionOf(session, condition);
  const [start, last] = [
    from === undefined ? past.first : await indexOf(session, from),
    to === undefined ? past.last : await indexOf(session, to),
  ];
  if (start >= last) throw new Error(`there are no entries between ${start} and ${last}`);
  const found = await bisect(past, asked, start, last);
  if (found === null) {
    const value = await past.look(last, (state) => asked.of(state));
    const text = `The condition is ${Boolean(value)} throughout entries ${start} to ${last}.`;
    return { json: null, lines: [text], isNothing: true };
  }
  const entry = await entryAt(session, found.index);
  if (entry === null) throw new Error(`entry ${found.index} is no longer in the log`);
  const note = `${asked.text}: ${found.isTrue ? "changed from false to true" : "changed from true to false"}`;
  const reply = await moved(session, entry, new Set([found.event]), [note]);
  return { ...reply, json: { ...(reply.json as object), condition: asked.text, isTrue: found.isTrue } };
}

export async function exportReply(session: Session, rest: string): Promise<Reply> {
  const { past, dataDirectory } = session.history;
  const [file, ...moments] = wordsOf(rest);
  if (file === undefined) throw new Error("a file name is required, such as: export slice.tepui 800 812");
  const [from, to] = await Promise.all(moments.map((word) => indexOf(session, word)));
  const first = Math.max(past.first + 1, from ?? session.at);
  const last = Math.max(first, to ?? session.at);
  const state = first === 1 ? null : await past.look(first - 1, encodeSnapshot);
  const { bytes } = await exportSlice(dataDirectory, file, { first, last, state });
  return {
    json: { file, first, last, bytes },
    lines: [
      `Exported entries ${first} to ${last} and the preceding state. Open them with: tepui debug ${file}`,
      "The file contains the full cluster state, which may be sensitive. Share it with care.",
    ],
  };
}
