// `tepui store`: reads and writes the key-value stores in which frameworks persist their state.

import { text } from "node:stream/consumers";
import { Command } from "commander";
import { Store, type StoreChange } from "../../../frameworks/sdk/index.ts";
import type { StoreEntry } from "../../../frameworks/sdk/store-types.ts";
import { clusterTarget, queryLeader } from "../../client/masters.ts";
import { operatorSettings } from "../../flags/client-settings.ts";
import { type FlagsOf, type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { sanitizeOutput } from "../../output/sanitize.ts";
import { printList } from "../../output/table.ts";
import { print, printJson } from "../../output/terminal.ts";
import { readSecret } from "../auth/secret-input.ts";
import { checkStoreOwner } from "./store-owner.ts";
import { reencrypt } from "./store-reencrypt.ts";

const PATH = "/tepui/v1/stores";

const settings = [
  {
    flags: "--owner <principal>",
    description: "principal that owns the store",
    defaultText: "your principal",
  },
  ...operatorSettings,
] as const satisfies readonly Setting[];

type StoreFlags = FlagsOf<typeof settings>;

interface PutFlags extends StoreFlags {
  readonly secret?: boolean;
  readonly expect?: number;
}

type EntryView = StoreEntry & { readonly hidden?: true };

interface StoreView {
  readonly owner: string;
  readonly name: string;
  readonly keys: number;
  readonly characters: number;
}

export function storeCommand(): Command {
  const command = new Command("store").description("read and write the cluster's key-value stores");
  withSettings(command.command("ls"), settings)
    .description("list the stores, or the keys in one store")
    .argument("[store]", "name of the store")
    .argument("[prefix]", "list only keys with this prefix")
    .action(list);
  withSettings(command.command("get"), settings)
    .description("print the value of a key")
    .argument("<store>", "name of the store")
    .argument("<key>", "key in the store")
    .action(get);
  withSettings(command.command("put"), [
    {
      flags: "--secret",
      description:
        "encrypt the value, and read it from a prompt or standard input because other users can see arguments",
    },
    {
      flags: "--expect <version>",
      description:
        "write only if the key has this version (compare-and-swap); 0 means that the key must not exist",
      parse: wholeNumber(0, Number.MAX_SAFE_INTEGER),
    },
    ...settings,
  ])
    .description("set the value of a key")
    .argument("<store>", "name of the store")
    .argument("<key>", "key in the store")
    .argument("[value]", "read from standard input if omitted")
    .action(put);
  withSettings(command.command("rm"), settings)
    .description("remove keys")
    .argument("<store>", "name of the store")
    .argument("<keys...>", "keys to remove")
    .action(remove);
  withSettings(command.command("watch"), settings)
    .description("stream changes as JSON, one per line")
    .argument("<store>", "name of the store")
    .argument("[prefix]", "watch only keys with this prefix")
    .action(watch);
  withSettings(command.command("reencrypt"), operatorSettings)
    .description("re-encrypt all secrets with the first store key, so that the other keys can be dropped")
    .action(reencrypt);
  return command;
}

async function list(store: string | undefined, prefix: string | undefined, flags: StoreFlags): Promise<void> {
  if (store === undefined) return await listStores(flags);
  printList(flags, await fetchEntries(store, { prefix: prefix ?? "" }, flags), "No keys found.", {
    KEY: ({ key }) => key,
    VERSION: ({ version }) => version,
    CHARACTERS: ({ value, secret }) => (secret === true ? "secret" : value.length),
  });
}

async function visibleStores(flags: StoreFlags): Promise<readonly StoreView[]> {
  const { stores } = (await queryLeader(PATH, clusterTarget(flags))) as {
    readonly stores: readonly StoreView[];
  };
  return stores;
}

async function listStores(flags: StoreFlags): Promise<void> {
  const stores = await visibleStores(flags);
  const matching = stores.filter(({ owner }) => flags.owner === undefined || flags.owner === owner);
  printList(flags, matching, "No stores found.", {
    STORE: ({ name }) => name,
    OWNER: ({ owner }) => owner,
    KEYS: ({ keys }) => keys,
    CHARACTERS: ({ characters }) => characters,
  });
}

async function get(store: string, key: string, flags: StoreFlags): Promise<void> {
  const [entry] = await fetchEntries(store, { key }, flags);
  if (entry === undefined) throw new Error(`key ${key} not found in store ${store}`);
  if (entry.hidden === true) throw new Error(`${key} is a secret; only its owner can read it`);
  if (flags.json === true) printJson(entry);
  else process.stdout.write(`${process.stdout.isTTY ? sanitizeOutput(entry.value) : entry.value}\n`);
}

async function put(store: string, key: string, argument: string | undefined, flags: PutFlags): Promise<void> {
  if (flags.secret === true && argument !== undefined)
    throw new Error(
      "do not pass a secret as an argument: type it at the prompt or pipe it to standard input",
    );
  if (flags.owner === undefined) {
    const owners = (await visibleStores(flags))
      .filter(({ name }) => name === store)
      .map(({ owner }) => owner);
    await checkStoreOwner(store, owners, flags.master);
  }
  const value =
    flags.secret === true
      ? ({ value: await readSecret(`Value of ${key}: `), secret: true } as const)
      : (argument ?? (await text(process.stdin)).replace(/\r?\n$/, ""));
  const expected = flags.expect === undefined ? {} : { expect: { [key]: flags.expect } };
  await applyChange(store, { put: { [key]: value }, ...expected }, flags);
}

async function remove(store: string, keys: readonly string[], flags: StoreFlags): Promise<void> {
  await applyChange(store, { delete: keys }, flags);
}

async function watch(store: string, prefix: string | undefined, flags: StoreFlags): Promise<void> {
  for await (const event of openStore(store, flags).watch(prefix)) print(JSON.stringify(event));
}

async function applyChange(store: string, update: StoreChange, flags: StoreFlags): Promise<void> {
  const result = await openStore(store, flags).change(update);
  if (result.ok) {
    if (flags.json === true) printJson(result.value);
  } else if (result.error.kind !== "conflict") throw new Error(result.error.message);
  else throw new Error(`${result.error.keys.join(", ")}: version mismatch`);
}

function openStore(name: string, { master, owner, timeout }: StoreFlags): Store {
  const ownerField = owner === undefined ? {} : { owner };
  return new Store({ masters: master, name, timeoutMs: timeout * 1_000, ...ownerField });
}

async function fetchEntries(
  store: string,
  query: Readonly<Record<string, string>>,
  flags: StoreFlags,
): Promise<readonly EntryView[]> {
  const ownerField = flags.owner === undefined ? {} : { owner: flags.owner };
  const path = `${PATH}/${encodeURIComponent(store)}?${new URLSearchParams({ ...query, ...ownerField })}`;
  const { entries } = (await queryLeader(path, clusterTarget(flags))) as {
    readonly entries: readonly EntryView[];
  };
  return [...entries].sort((a, b) => (a.key < b.key ? -1 : 1));
}
