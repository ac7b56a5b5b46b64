// Writes what the core of the jobs keeps into their store. The lease is in the store of the services; here stands whose turn it is
// by that lease, and each change depends on it: nothing of a former active process arrives once another has begun.
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { KeyStore, StoreEntry } from "../../sdk/index.ts";
import { LeaseLost } from "../../services/keeper/keeper.ts";
import { CHANGE_CHARACTERS_MAX, CHANGE_KEYS_MAX } from "../../services/keeper/limits.ts";
import { entryOf, type Kept, keyOf } from "../core/kept.ts";

const TURN_KEY = "turn";

export interface Keeper {
  readonly entries: readonly Kept[];
  keep(turns: readonly (readonly Kept[])[], onBehalfOf?: readonly UserRequest[]): Promise<void>;
}

/** @param leaseVersion later turns have a higher one @throws LeaseLost if another process has begun since */
export async function openKeeper(store: KeyStore, leaseVersion: number): Promise<Keeper> {
  const turn = await store.get(TURN_KEY);
  if (turn !== undefined && Number(turn.value) > leaseVersion) throw new LeaseLost();
  const begun = await store.change({
    expect: { [TURN_KEY]: turn?.version ?? 0 },
    put: { [TURN_KEY]: String(leaseVersion) },
  });
  if (!begun.ok) throw new LeaseLost();
  const expect = { [TURN_KEY]: begun.value.revision };
  const { entries } = await store.list();
  return {
    entries: entries.flatMap((entry) => read(entry) ?? []),
    async keep(turns, onBehalfOf = []) {
      let audit = onBehalfOf.length === 0 ? {} : { onBehalfOf };
      for (const part of partsOf(turns)) {
        const changed = await store.change({ expect, ...changeOf(part), ...audit });
        audit = {};
        if (changed.ok) continue;
        throw changed.error.kind === "conflict" ? new LeaseLost() : new Error(changed.error.message);
      }
    },
  };
}

function read({ key, value }: StoreEntry): Kept | undefined {
  return key === TURN_KEY ? undefined : entryOf(key, JSON.parse(value));
}

/** By key; undefined: it goes. */
type Part = ReadonlyMap<string, string | undefined>;

/** As many turns as one change takes, each whole. */
function* partsOf(turns: readonly (readonly Kept[])[]): Iterable<Part> {
  let part = new Map<string, string | undefined>();
  let characters = 0;
  for (const turn of turns) {
    const texts = turn.map((entry) => [keyOf(entry), textOf(entry)] as const);
    const length = texts.reduce((sum, [key, text = ""]) => sum + key.length + text.length, 0);
    const isFull = part.size + texts.length > CHANGE_KEYS_MAX || characters + length > CHANGE_CHARACTERS_MAX;
    if (isFull && part.size > 0) {
      yield part;
      part = new Map();
      characters = 0;
    }
    for (const [key, text] of texts) part.set(key, text);
    characters += length;
  }
  if (part.size > 0) yield part;
}

function textOf({ value }: Kept): string | undefined {
  return value === undefined ? undefined : JSON.stringify(value);
}

function changeOf(part: Part) {
  const entries = [...part];
  return {
    put: Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== undefined)),
    delete: entries.flatMap(([key, text]) => (text === undefined ? [key] : [])),
  };
}
