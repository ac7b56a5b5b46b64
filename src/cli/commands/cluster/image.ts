// `tepui image`: lists, pulls, loads, saves, tags and removes cluster images.

import { open, readFile, rm } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { Command } from "commander";
import { normalizeReference } from "../../../contract/container-options/image-reference.ts";
import type { AddedImage, ImageInfo } from "../../../contract/images/api.ts";
import { familiarName } from "../../../contract/images/references.ts";
import { type ImageScope, Images } from "../../../frameworks/sdk/images.ts";
import { isScoped, requireNamespace } from "../../../host/definitions/namespace-scope.ts";
import { clusterTarget } from "../../client/masters.ts";
import { type OperatorFlags, operatorSettings } from "../../flags/client-settings.ts";
import { type NamespaceFlags, withNamespace } from "../../flags/namespace-scope.ts";
import { withSettings } from "../../flags/settings.ts";
import { table } from "../../output/table.ts";
import { print, printJson, printResult, printUnlessJson } from "../../output/terminal.ts";
import { fetchListing, ownerQuery } from "./volume-names.ts";

const IMAGE_HELP = "a tag, NAME@DIGEST, or an image ID or its prefix";

interface ImageFlags extends OperatorFlags, NamespaceFlags {
  readonly owner?: string;
  readonly dockerConfig?: string;
  readonly tag?: string;
  readonly output?: string;
  readonly force?: boolean;
  readonly all?: boolean;
}

interface Client {
  readonly images: Images;
  readonly scope: ImageScope;
  readonly flags: ImageFlags;
}

export function imageCommand(): Command {
  const command = new Command("image").description("manage the images that the cluster stores");
  const add = (
    name: string,
    description: string,
    run: (client: Client, args: readonly string[]) => Promise<void>,
  ) => {
    const subcommand = command.command(name).description(description);
    subcommand.option(
      "--owner <principal>",
      "outside namespaces, the principal that owns the images (default: the principal of the services)",
    );
    subcommand.action(async () => await run(await connect(subcommand.opts()), subcommand.args));
    return withNamespace(
      withSettings(subcommand, operatorSettings),
      undefined,
      "namespace that owns the images",
    );
  };
  add("ls", "list images with the agents that hold them", list);
  add("inspect", "print an image and its configuration as JSON", inspect).argument("<image>", IMAGE_HELP);
  add("pull", "pull an image from its registry into the cluster", pull)
    .argument("<reference>", "NAME[:TAG] or NAME@DIGEST")
    .option(
      "--docker-config <file>",
      "a Docker config.json with the registry's credentials (default: the agent's)",
    );
  add("load", "load an OCI archive or the output of docker save", load)
    .argument("[file]", "the archive, optionally compressed with gzip (default: standard input)")
    .option("--tag <tag>", "use this tag instead of those in the archive");
  add("save", "write images to a tar archive", save)
    .argument("<image...>", IMAGE_HELP)
    .requiredOption("-o, --output <file>", "the file to write, or - for standard output");
  add("tag", "give an image another tag", tag)
    .argument("<image>", IMAGE_HELP)
    .argument("<tag>", "NAME[:TAG]");
  add("rm", "remove tags, and delete an image with its last tag or by its ID", remove)
    .argument("<image...>", IMAGE_HELP)
    .option("--force", "also delete an image that a task runs");
  add(
    "prune",
    "delete untagged images that no task runs and no service version is pinned to, and the uploads of finished runs",
    prune,
  ).option("--all", "include images that have tags");
  return command;
}

async function connect(flags: ImageFlags): Promise<Client> {
  const { masters, deadlineMs } = clusterTarget(flags);
  const images = new Images({ masters, timeoutMs: deadlineMs - performance.now() });
  if (isScoped(flags) && flags.owner !== undefined)
    throw new Error("--owner does not apply to a namespace's images");
  return {
    images,
    flags,
    scope: isScoped(flags) ? { namespace: requireNamespace(flags) } : await ownerOf(flags),
  };
}

/** Without services, the masters default to the client's own principal. */
export async function ownerOf(flags: Pick<ImageFlags, "owner" | "master" | "timeout">): Promise<ImageScope> {
  return flags.owner === undefined ? ownerQuery(flags, await fetchListing(flags)) : { owner: flags.owner };
}

async function list({ images, scope, flags }: Client): Promise<void> {
  const all = await images.list(scope);
  if (flags.json === true) printJson(all);
  else print(all.length === 0 ? "No images." : table(["TAG", "ID", "MB", "AGENTS"], all.flatMap(toRows)));
}

function toRows({ id, tags, sizeBytes, agents }: ImageInfo): readonly (readonly string[])[] {
  const holders = agents.map(({ hostname }) => hostname).join(", ") || "none connected";
  const names = tags.length === 0 ? ["<none>"] : tags.map(familiarName);
  return names.map((name) => [name, shortId(id), (sizeBytes / 1e6).toFixed(1), holders]);
}

async function inspect({ images, scope }: Client, [reference = ""]: readonly string[]): Promise<void> {
  printJson(await images.inspect(reference, scope));
}

async function pull({ images, scope, flags }: Client, [reference = ""]: readonly string[]): Promise<void> {
  const credentials =
    flags.dockerConfig === undefined ? {} : { dockerConfig: await readFile(flags.dockerConfig, "utf8") };
  printAdded("Pulled", [await images.pull(reference, { ...scope, ...credentials })], flags);
}

async function load({ images, scope, flags }: Client, [path = "-"]: readonly string[]): Promise<void> {
  if (path === "-" && process.stdin.isTTY)
    throw new Error("specify an archive, or pipe one to standard input");
  const archive = path === "-" ? process.stdin : (await open(path)).createReadStream();
  try {
    const tags = flags.tag === undefined ? {} : { tags: [flags.tag] };
    printAdded("Loaded", await images.load(archive, { ...scope, ...tags }), flags);
  } finally {
    archive.destroy();
  }
}

function printAdded(verb: string, added: readonly AddedImage[], { json }: ImageFlags): void {
  if (json === true) printJson(added);
  else
    for (const { image, tags } of added)
      print(`${verb} ${tags.map(familiarName).join(", ") || "an untagged image"} (${shortId(image.id)}).`);
}

async function save(
  { images, scope, flags: { output = "-" } }: Client,
  references: readonly string[],
): Promise<void> {
  const archive = await images.save(references, scope);
  if (output === "-") return await pipeline(archive, process.stdout);
  const file = await open(output, "w");
  const isRegular = (await file.stat()).isFile();
  await pipeline(archive, file.createWriteStream()).catch(async (error: unknown) => {
    if (isRegular) await rm(output, { force: true });
    throw error;
  });
}

async function tag(
  { images, scope, flags }: Client,
  [reference = "", name = ""]: readonly string[],
): Promise<void> {
  const image = await images.tag(reference, name, scope);
  printResult(flags, image, `Tagged ${shortId(image.id)} as ${name}.`);
}

async function remove({ images, scope, flags }: Client, references: readonly string[]): Promise<void> {
  for (const reference of references) {
    const { id, tags } = await images.inspect(reference, scope);
    const hasOtherTags = tags.length > 1 && tags.includes(normalizeReference(reference.trim()));
    if (hasOtherTags) await images.untag(reference, scope);
    else await images.remove(reference, { ...scope, force: flags.force === true });
    printUnlessJson(
      flags,
      hasOtherTags ? `Untagged ${reference}.` : `Deleted ${reference} (${shortId(id)}).`,
    );
  }
  if (flags.json === true) printJson({ removed: references });
}

async function prune({ images, scope, flags }: Client): Promise<void> {
  const removed = await images.prune({ ...scope, all: flags.all === true });
  if (flags.json === true) printJson(removed);
  else print(removed.length === 0 ? "No unused images." : removed.map(({ id }) => `Deleted ${shortId(id)}.`));
}

function shortId(id: string): string {
  return id.replace("sha256:", "").slice(0, 12);
}
