// `tepui namespace rm`: deletes a namespace, and lists or purges what it owns.
import { describeRemains, type Remain, type RemainsListing } from "../../../kernel/declarations/remains.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { confirmDeletion } from "../../output/confirm.ts";
import { print, printJson } from "../../output/terminal.ts";
import { purge } from "./purge.ts";
import { fetchRemains, type RemoveFlags } from "./removal.ts";

/** Without `--force` or `--purge`, these prevent the deletion. */
const DEFINITIONS: ReadonlySet<Remain["kind"]> = new Set([
  "services",
  "jobs",
  "secrets",
  "Docker containers",
  "Kubernetes clusters",
] as const);

/** The masters refuse to delete a namespace that has these. */
const BLOCKERS: ReadonlySet<Remain["kind"]> = new Set([
  "tasks",
  "frameworks",
  "volumes",
  "images",
  "networks",
] as const);

export async function removeNamespace(given: string, flags: RemoveFlags): Promise<void> {
  if (flags.force === true && flags.purge === true)
    throw new Error("--force keeps what the namespace owns and --purge deletes it: choose one");
  const name = given.trim().toLowerCase().replace(/^\//, "");
  const listing = await fetchRemains(name, flags);
  if (flags.purge === true) await purgeListed(name, listing, flags);
  else assertRemovable(name, listing, flags);
  const { isDeleted, remains } = listing;
  if (!isDeleted || remains.length > 0)
    await callLeader(clusterTarget(flags), "DELETE /tepui/v1/namespaces/{name}", { params: { name } });
  report(name, flags.purge === true ? [] : remains, flags);
}

function assertRemovable(name: string, { isDeleted, remains }: RemainsListing, { force }: RemoveFlags): void {
  const all = describeRemains(remains).join("; ");
  if (isDeleted)
    throw new Error(
      `Namespace '${name}' does not exist${all === "" ? "" : `. It left ${all}. --purge deletes them`}`,
    );
  if (force === true || !remains.some(({ kind }) => DEFINITIONS.has(kind))) return;
  const remedy = remains.some(({ kind }) => BLOCKERS.has(kind))
    ? "or use --purge to delete them"
    : "use --purge to delete them, or --force to keep them";
  throw new Error(`namespace ${name} still has ${all}. Remove them first, ${remedy}`);
}

async function purgeListed(name: string, { isDeleted, remains, newer }: RemainsListing, flags: RemoveFlags) {
  if (remains.length === 0) return;
  const foreign = [...newer, ...remains.filter(({ isShared }) => isShared)];
  if (foreign.length > 0)
    throw new Error(
      `nothing was purged, because these use the name ${name} but do not belong to the namespace alone: ` +
        `${describeRemains(foreign).join("; ")}. Remove the following one by one: ${describeRemains(remains).join("; ")}`,
    );
  print(
    [`Deleting from namespace ${name}:`, ...indented(remains)],
    flags.json ? process.stderr : process.stdout,
  );
  await confirmDeletion([], flags);
  // The frameworks find a namespace's objects only while it exists.
  if (isDeleted)
    await callLeader(clusterTarget(flags), "POST /tepui/v1/namespaces", { body: { name, adopt: true } });
  await purge(name, flags);
}

function report(name: string, remains: readonly Remain[], { json }: RemoveFlags): void {
  if (json === true) printJson({ removed: name, ...(remains.length > 0 && { remains }) });
  else if (remains.length === 0) print(`Deleted namespace ${name}.`);
  else
    print([
      `Deleted namespace ${name}. These remain:`,
      ...indented(remains),
      `To delete them: tepui namespace rm ${name} --purge`,
    ]);
}

function indented(remains: readonly Remain[]): readonly string[] {
  return describeRemains(remains).map((line) => `  ${line}`);
}
