// POST /build with BuildKit. The engine is the client: it uploads the context, and prints the progress as Docker's
// classic builder does.
import type { ImageInfo } from "../../../contract/images/api.ts";
import type { BuildOptions } from "../build/options.ts";
import type { BuildOutput } from "../build/output.ts";
import type { Call } from "../http/route.ts";
import { CommandError } from "../images/progress.ts";
import { buildCredentials } from "../images/registry-auth.ts";
import { randomId } from "../volumes/request.ts";
import type { Builder } from "./builders.ts";
import { type Channel, CONTROL, callStream, GrpcError, type Rpc, STATUS, send } from "./grpc.ts";
import { encode, Message, mapFields } from "./protobuf.ts";
import { openSession, SESSION_HEADER_PREFIX } from "./session.ts";
import { IMAGE_DIGEST, SOLVE, solve } from "./solve.ts";

/** Such as `[build 2/5] RUN make`. */
const STEP = /^\[(?:\S+ +)? *(\d+\/\d+)\] (.*)/s;
const FAILED_COMMAND = /^process "(.*)" did not complete successfully: exit code: (\d+)$/s;
const SERVING = 1;

export async function buildWithBuildKit(
  call: Call,
  builder: Builder,
  options: BuildOptions,
  output: BuildOutput,
): Promise<Pick<ImageInfo, "id">> {
  const { engine, request, signal } = call;
  const channel = await builder.connect(signal);
  const id = randomId(engine.random);
  openSession(builder, {
    signal,
    headers: { [`${SESSION_HEADER_PREFIX}uuid`]: id },
    credentials: async () => buildCredentials(request),
    handle: (rpc) => handleSessionCall(rpc, request),
  });
  const exporter = encode([[1, "moby"], ...mapFields(2, [["name", options.tags.join(",")]])]);
  const message = encode([
    [SOLVE.ref, id],
    [SOLVE.session, id],
    [SOLVE.frontend, "dockerfile.v0"],
    [SOLVE.exporters, exporter],
    ...mapFields(SOLVE.frontendAttributes, attributesOf(options, id)),
  ]);
  output.report({ stream: "" });
  for (const warning of options.warnings) output.print(`[Warning] ${warning}\n`);
  const solved = solve({ call, builder, channel }, new Message(message));
  await Promise.allSettled([solved, printProgress(channel, id, output, signal)]);
  return { id: (await solved.catch(rethrowAsClassic)).get(IMAGE_DIGEST) ?? "" };
}

function attributesOf(options: BuildOptions, id: string): readonly (readonly [string, string])[] {
  const { dockerfile, target, platform, usesCache, alwaysPulls, buildArgs, labels } = options;
  const optional = {
    context: `http://buildkit-session/${id}`,
    filename: dockerfile,
    target,
    platform,
    "no-cache": usesCache ? undefined : "",
    "image-resolve-mode": alwaysPulls ? "pull" : undefined,
  };
  return [
    ...Object.entries(optional).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, value] as const],
    ),
    ...[...buildArgs].map(([name, value]) => [`build-arg:${name}`, value] as const),
    ...[...labels].map(([name, value]) => [`label:${name}`, value] as const),
  ];
}

async function handleSessionCall(rpc: Rpc, context: Call["request"]): Promise<void> {
  if (rpc.path === "/grpc.health.v1.Health/Check") return await send(rpc, encode([[1, SERVING]]));
  if (rpc.path !== "/moby.upload.v1.Upload/Pull")
    throw new GrpcError(STATUS.unimplemented, `${rpc.path} needs buildx`);
  for await (const chunk of context.iterator({ destroyOnReturn: false }))
    await send(rpc, encode([[1, chunk]]));
}

/** Reads Control.Status, which ends with the build. */
async function printProgress(
  channel: Channel,
  ref: string,
  output: BuildOutput,
  signal: AbortSignal,
): Promise<void> {
  const printed = new Set<string>();
  for await (const status of callStream(channel, `${CONTROL}/Status`, encode([[1, ref]]), signal)) {
    for (const vertex of status.children(1)) {
      const [, position, instruction] = STEP.exec(vertex.text(3)) ?? [];
      const hasStarted = vertex.bytes(5).length > 0;
      if (position === undefined || !hasStarted || printed.has(vertex.text(1))) continue;
      printed.add(vertex.text(1));
      output.print(`Step ${position} : ${instruction}\n`);
      if (vertex.integer(4) === 1) output.print(" ---> Using cache\n");
    }
    for (const log of status.children(3)) output.print(log.text(4));
    await output.drained();
  }
}

function rethrowAsClassic(error: unknown): never {
  const [, command, code] = (error instanceof GrpcError && FAILED_COMMAND.exec(error.message)) || [];
  if (command === undefined) throw error;
  throw new CommandError(`The command '${command}' returned a non-zero code: ${code}`, Number(code));
}
