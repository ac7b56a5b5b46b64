// POST /build with buildah. The engine puts the context and the base images into a builder, runs it, and loads the resulting image.
import { Readable } from "node:stream";
import type { ImageDetails, ImageInfo } from "../../../contract/images/api.ts";
import { EngineError, hasStatus } from "../http/errors.ts";
import type { Call } from "../http/route.ts";
import { emitImageEvent, scopeOf } from "../images/catalog.ts";
import { familiarName, qualifiedName, shortId } from "../images/names.ts";
import { pullImage, requirePlatform } from "../images/pull.ts";
import { buildCredentials } from "../images/registry-auth.ts";
import { hasPartialHistory } from "../images/views.ts";
import { replaceImages, upToTarget } from "./base-images.ts";
import { type Builder, withBuilder } from "./builder.ts";
import { cacheKeyOf, findCachedImage, rememberImage } from "./cache.ts";
import { readDockerfile, summarizeContext } from "./context.ts";
import { type Dockerfile, formatDockerfile, parseDockerfile } from "./dockerfile.ts";
import type { BuildOptions } from "./options.ts";
import type { BuildOutput } from "./output.ts";
import { BASES_DIRECTORY, builderFiles, CONTEXT_DIRECTORY, RESULT_PATH } from "./script.ts";

interface Build {
  readonly call: Call;
  readonly options: BuildOptions;
  readonly output: BuildOutput;
  readonly builder: Builder;
}

export async function buildWithBuildah(
  call: Call,
  builderImage: string,
  options: BuildOptions,
  output: BuildOutput,
): Promise<ImageInfo> {
  const work = (builder: Builder) => produceImage({ call, options, output, builder });
  const image = await withBuilder(call, builderImage, options.hostConfig, work);
  for (const tag of options.tags) emitImageEvent(call, "tag", image, familiarName(tag));
  return image;
}

async function produceImage(build: Build): Promise<ImageInfo> {
  const { call, options, output, builder } = build;
  await builder.extract(CONTEXT_DIRECTORY, call.request);
  const source = upToTarget(
    parseDockerfile(await readDockerfile(builder, options.dockerfile)),
    options.target,
  );
  const { dockerfile, bases, failures } = await resolveBases(build, source);
  for (const warning of [...options.warnings, ...builder.warnings]) output.print(`[Warning] ${warning}\n`);
  const context = await summarizeContext(builder);
  const key = cacheKeyOf(dockerfile, context.digest, options);
  const cached = key !== undefined && options.usesCache ? await findCachedImage(call, key) : undefined;
  if (cached !== undefined) {
    output.print(` ---> Using cache\n ---> ${shortId(cached.id)}\n`);
    for (const tag of options.tags) await call.engine.images.client.tag(cached.id, tag, scopeOf(call));
    return cached;
  }
  // buildah cannot extend a history that does not list every layer.
  const omitsHistory = bases.some(hasPartialHistory);
  await builder.write(builderFiles(formatDockerfile(dockerfile), options, { ...context, omitsHistory }));
  for (const id of new Set(bases.map((base) => base.id)))
    await builder.extract(
      `${BASES_DIRECTORY}/${shortId(id)}`,
      await call.engine.images.client.save([id], scopeOf(call)),
    );
  const exited = await builder.run((line) => output.addBuilderLine(line));
  if (exited.exitCode !== 0) {
    const failure = output.failureOf(exited);
    throw [...failures].find(([standIn]) => failure.message.includes(standIn))?.[1] ?? failure;
  }
  const image = await loadResult(build);
  if (key !== undefined) await rememberImage(call, key, image.id);
  return image;
}

/**
 * An unavailable image matters only if buildah needs its stage.
 * @returns the Dockerfile with ids in place of the names of its images, those images, and the errors by stand-in name
 */
async function resolveBases(build: Build, source: Dockerfile) {
  const { options, output } = build;
  const ids = new Map<string, string>();
  replaceImages(source, options.buildArgs, (name) => {
    ids.set(name, "");
    return name;
  });
  // From here on, errors are messages in the stream, where clients expect those of a pull.
  output.report({ stream: "" });
  const bases: ImageDetails[] = [];
  const failures = new Map<string, unknown>();
  for (const name of ids.keys()) {
    try {
      const image = await findOrPull(build, name);
      if (options.platform !== undefined) requirePlatform(image, options.platform);
      const id = image.id.replace("sha256:", "");
      ids.set(name, id);
      bases.push(image);
      output.nameImage(id, name);
    } catch (error) {
      const standIn = `unavailable-${failures.size}-image`;
      ids.set(name, standIn);
      failures.set(standIn, error);
    }
  }
  const dockerfile = replaceImages(source, options.buildArgs, (name) => ids.get(name) ?? name);
  return { dockerfile, bases, failures };
}

async function findOrPull({ call, options, output }: Build, name: string): Promise<ImageDetails> {
  const inspect = (reference: string) => call.engine.images.inspect(call.caller.namespace, reference);
  try {
    if (!options.alwaysPulls) return await inspect(name);
  } catch (error) {
    if (!hasStatus(error, 404)) throw error;
  }
  return await inspect(
    await pullImage(call, qualifiedName(name), buildCredentials(call.request), output.report),
  );
}

async function loadResult({ call, options, builder }: Build): Promise<ImageInfo> {
  for await (const entry of builder.read(RESULT_PATH)) {
    const archive = Readable.from(entry.content, { objectMode: false });
    const [added] = await call.engine.images.client.load(archive, { ...scopeOf(call), tags: options.tags });
    if (added !== undefined) return added.image;
  }
  throw new EngineError(500, "the builder produced no image");
}
