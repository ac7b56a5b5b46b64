// Control.Solve. Docker's clients ask for the exporter `moby`, which only dockerd has. BuildKit's exporter `image` writes
// the same image to its content store, from where the engine loads it.
import type { OutgoingHttpHeaders } from "node:http2";
import type { Call } from "../http/route.ts";
import { qualifiedTag } from "../images/names.ts";
import { BaseImages } from "./base-images.ts";
import type { Builder } from "./builders.ts";
import { type Channel, CONTROL, callUnary } from "./grpc.ts";
import { encode, type Field, Message, mapFields } from "./protobuf.ts";
import { loadResult } from "./result.ts";

/** The fields of SolveRequest. */
export const SOLVE = {
  ref: 1,
  legacyExporter: 3,
  legacyExporterAttributes: 4,
  session: 5,
  frontend: 6,
  frontendAttributes: 7,
  isInternal: 11,
  exporters: 13,
  policySession: 15,
} as const;
export const IMAGE_DIGEST = "containerimage.digest";

export interface Solving {
  readonly call: Pick<Call, "engine" | "caller" | "signal">;
  readonly builder: Builder;
  readonly channel: Channel;
}

/** @returns the exporters' response */
export async function solve(
  { call, builder, channel }: Solving,
  request: Message,
  headers: OutgoingHttpHeaders = {},
): Promise<ReadonlyMap<string, string>> {
  if (request.text(SOLVE.policySession) !== "")
    throw new Error(
      "build policies are not supported, because the cluster resolves images with one: add --policy disabled=true",
    );
  const session = request.text(SOLVE.session);
  const { fields, tags } = convertExporters(request);
  const ended = new AbortController();
  const build = { ...call, signal: AbortSignal.any([call.signal, ended.signal]) };
  const bases = new BaseImages(
    build,
    request.map(SOLVE.frontendAttributes).get("image-resolve-mode") === "pull",
  );
  const replaced = [SOLVE.legacyExporter, SOLVE.legacyExporterAttributes, SOLVE.exporters];
  const converted = request.replace(replaced, [...fields, [SOLVE.policySession, session]]);
  builder.builds.set(session, bases);
  try {
    const response = (await callUnary(channel, `${CONTROL}/Solve`, converted, build.signal, headers)).map(1);
    if (tags === undefined) return response;
    const digest = response.get(IMAGE_DIGEST) ?? "";
    const { id } = await builder.readResult(() => loadResult({ call: build, channel, bases, digest, tags }));
    // As in dockerd, the digest is the image's id. Compose compares the two to see whether an image has changed.
    response.delete("containerimage.descriptor");
    return response.set(IMAGE_DIGEST, id).set("containerimage.config.digest", id);
  } finally {
    ended.abort();
    if (builder.builds.get(session) === bases) builder.builds.delete(session);
    if (request.integer(SOLVE.isInternal) === 0) void builder.trimCache();
  }
}

/** @returns `tags` if the result is an image of the namespace */
export function convertExporters(request: Message): {
  readonly fields: readonly Field[];
  readonly tags?: readonly string[];
} {
  const legacy = encode([
    [1, request.text(SOLVE.legacyExporter)],
    ...mapFields(2, request.map(SOLVE.legacyExporterAttributes)),
  ]);
  const listed = request.children(SOLVE.exporters);
  const exporters = (listed.length > 0 ? listed : [new Message(legacy)]).filter(
    (each) => each.text(1) !== "",
  );
  const images = exporters.filter((each) => each.text(1) === "moby");
  const names = images.flatMap((each) => each.map(2).get("name")?.split(",") ?? []).filter(Boolean);
  const fields = exporters.map((each): Field => {
    if (!images.includes(each)) return [SOLVE.exporters, each.replace([], [])];
    // The client pushes afterwards, with `docker push`.
    const attributes = [...each.map(2)].filter(([name]) => !["push", "unpack"].includes(name));
    return [SOLVE.exporters, each.replace([1, 2], [[1, "image"], ...mapFields(2, attributes)])];
  });
  return images.length === 0 ? { fields } : { fields, tags: [...new Set(names.map(qualifiedTag))] };
}
