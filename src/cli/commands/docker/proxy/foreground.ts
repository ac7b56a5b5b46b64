// The client of a foreground container expects its output in the mounted paths. The proxy downloads it before it reports the exit.
import { isAtOrBelow } from "../../../../contract/uploads/api.ts";
import { KINDS, UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { errorMessage } from "../../../../kernel/errors.ts";
import { shellWord } from "../../../../kernel/text/shell-word.ts";
import { type Bind, fieldsOf } from "./binds.ts";
import { downloadOutput } from "./copies/output.ts";
import { bothCommands, nameKeys } from "./copies/warnings.ts";
import { type Call, relay, relayHead, send } from "./forward.ts";
import { recordReturned } from "./returned.ts";
import type { Tracked } from "./tracker.ts";
import type { VolumeUpload } from "./upload.ts";
import { readJson } from "./upstream.ts";

interface Exit {
  readonly StatusCode: number;
  readonly Error?: { readonly Message: string };
}

/** @param body of a create request */
export function isForeground({
  AttachStdout,
  AttachStderr,
  HostConfig,
}: Readonly<Record<string, unknown>>): boolean {
  const policy = fieldsOf(fieldsOf(HostConfig).RestartPolicy).Name || "no";
  return (AttachStdout === true || AttachStderr === true) && policy === "no";
}

export function isOutput({ source, reason = "unknown" }: VolumeUpload, binds: readonly Bind[]): boolean {
  return (
    KINDS[reason] === "source" && binds.some((bind) => bind.isOutput && isAtOrBelow(source, bind.source))
  );
}

function outputsOf(tracked: Tracked | undefined): readonly VolumeUpload[] {
  const { uploads = [], request } = tracked ?? {};
  return uploads
    .filter((upload) => "volume" in upload)
    .filter((upload) => isOutput(upload, request?.binds ?? []));
}

export async function waitForExit(call: Call, id: string): Promise<void> {
  const { tracker, response } = call;
  if (outputsOf(tracker.get(id)).length === 0) return await relay(call, await send(call));
  await tracker.retaining(id, async () => {
    const received = await send(call);
    if (received.statusCode !== 200) return await relay(call, received);
    delete received.headers["content-length"];
    relayHead(call, received);
    const exit = await readJson<Exit>(received);
    const [outputs, problems] = [outputsOf(tracker.get(id)), [] as string[]];
    for (const upload of outputs)
      await bringBack(call, upload).catch((error: unknown) => problems.push(errorMessage(error)));
    for (const upload of outputs) await removeIfUnused(call, upload);
    response.end(`${JSON.stringify(withProblems(exit, problems))}\n`);
  });
  await tracker.forgetRemoved().catch(() => undefined);
}

async function bringBack(call: Call, upload: VolumeUpload): Promise<void> {
  const { source, volume } = upload;
  const skipped = await call.tracker
    .exclusively(volume, () => downloadOutput(call, upload))
    .catch((error: unknown) => {
      throw new Error(
        `Its output in ${source} stays in the volume ${volume}: ${errorMessage(error)}. ` +
          `To see it, run \`tepui docker download ${shellWord(source)} DEST\`. ${bothCommands(source)}`,
      );
    });
  if (skipped.length === 0) return recordReturned(call, upload.real);
  const text = `Its output has arrived, except for special files and links to the outside, which stay in the volume ${volume}: ${nameKeys(upload, skipped.toSorted())}`;
  call.reports.check([{ text, change: { path: source, id: text } }]);
}

/** A checkout's mirror stays, to spare the next run an upload. If the request fails, the cluster removes the volume later. */
async function removeIfUnused({ upstream, planning }: Call, { volume, reason }: VolumeUpload): Promise<void> {
  if (reason !== "read-only") return;
  await planning
    .run(() => upstream.json("DELETE", UPLOAD_ROUTES.copy, { query: { volume } }))
    .catch(() => undefined);
}

/** The docker CLI prints the error and exits with 125. Some SDKs read only the code. */
function withProblems(exit: Exit, problems: readonly string[]): Exit {
  if (problems.length === 0) return exit;
  const first = exit.Error?.Message ?? `the container exited with code ${exit.StatusCode}`;
  return { StatusCode: exit.StatusCode || 125, Error: { Message: [first, ...problems].join(". ") } };
}
