// The Engine API's routes for builds.
import { errorMessage } from "../../../kernel/errors.ts";
import { Builders } from "../buildkit/builders.ts";
import { cacheVolumes } from "../buildkit/cache-volume.ts";
import { buildWithBuildKit } from "../buildkit/classic.ts";
import { serveControl, serveSession } from "../buildkit/endpoints.ts";
import type { Engine } from "../engine.ts";
import { hasStatus } from "../http/errors.ts";
import { booleanParam, filtersParam, integerParam } from "../http/query.ts";
import type { Call, Reply, Route } from "../http/route.ts";
import { familiarName, shortId } from "../images/names.ts";
import { streamProgress } from "../images/progress.ts";
import { withImageErrors } from "../images/routes.ts";
import { buildWithBuildah } from "./build.ts";
import { forgetBuilds } from "./cache.ts";
import { parseBuildOptions } from "./options.ts";
import { BuildOutput } from "./output.ts";

export interface BuilderImages {
  readonly buildKit: string;
  readonly buildah: string;
  /** The operator has chosen the buildah image, and the agents may be unable to pull another. */
  readonly prefersBuildah: boolean;
}

export function buildRoutes(images: BuilderImages): readonly Route[] {
  const byTerm = new WeakMap<Engine, Builders>();
  const buildersOf = ({ engine }: Call): Builders =>
    byTerm.getOrInsertComputed(engine, () => new Builders(engine, images.buildKit));
  const post = (
    path: string,
    handle: (call: Call, builders: Builders) => ReturnType<Route["handle"]>,
  ): Route =>
    withImageErrors({
      method: "POST",
      path,
      access: "change",
      handle: (call) => handle(call, buildersOf(call)),
    });
  return [
    { ...post("/build", (call, builders) => buildImage(call, builders, images)), addsData: true },
    post("/build/prune", prune),
    post("/grpc", serveControl),
    post("/session", serveSession),
  ];
}

function buildImage(call: Call, builders: Builders, images: BuilderImages): Promise<undefined> {
  const options = parseBuildOptions(call.query);
  // Builds share the BuildKit daemon, so one with its own limits or network needs buildah's container.
  const usesBuildah = images.prefersBuildah || Object.keys(options.hostConfig).length > 0;
  return streamProgress(call.response, async (report) => {
    const output = new BuildOutput(call, report, options.isQuiet);
    const warnings = [...options.warnings];
    // The agents of an older cluster may be able to pull only buildah's image.
    const builder = usesBuildah
      ? undefined
      : await builders.use(call).catch((error: unknown) => {
          if (!hasStatus(error, 500)) throw error;
          warnings.push(`building with buildah, which caches no steps: ${errorMessage(error)}`);
        });
    const built = builder
      ? buildWithBuildKit(call, builder, options, output)
      : buildWithBuildah(call, images.buildah, { ...options, warnings }, output);
    const { id } = await built.catch((error: unknown) => {
      output.revealOutput();
      throw error;
    });
    output.report({ aux: { ID: id } });
    output.print(`Successfully built ${shortId(id)}\n`);
    for (const tag of options.tags) output.print(`Successfully tagged ${familiarName(tag)}\n`);
    if (options.isQuiet) report({ stream: `${id}\n` });
  });
}

async function prune(call: Call, builders: Builders): Promise<Reply> {
  const { engine, caller, query } = call;
  const now = engine.clock.wallMs();
  const until = filtersParam(query, ["until"]).time("until", now);
  const keys = await forgetBuilds(call, until ?? Number.POSITIVE_INFINITY);
  const options = {
    all: booleanParam(query, "all"),
    maxUsedSpace: integerParam(query, "keep-storage") ?? 0,
    keepMs: Math.max(0, Math.round(now - (until ?? now))),
  };
  const hasCache = (await cacheVolumes(engine, caller)).some(({ placed }) => placed?.status === "available");
  const records = hasCache ? await (await builders.use(call)).prune(options) : [];
  const ids = [...keys, ...records.map(({ id }) => id)];
  const SpaceReclaimed = records.reduce((sum, { bytes }) => sum + bytes, 0);
  return { status: 200, body: { CachesDeleted: ids.length === 0 ? null : ids, SpaceReclaimed } };
}
