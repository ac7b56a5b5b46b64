// Gives this machine a copy of its own where its files differ from a shared copy to which no container has written.
import { type ResolveRequest, UPLOAD_ROUTES } from "../../../../frameworks/docker/uploads/api.ts";
import { SharedCopyError } from "./copies/data.ts";
import { observe } from "./copies/observe.ts";
import type { Notice } from "./copies/warnings.ts";
import type { ProjectScope } from "./project.ts";
import type { Workstation } from "./workstation.ts";

/**
 * Another machine may fill the shared copy at any time before the start, so only the upload itself can tell.
 * @param attempt resolves the mounts and uploads them. It is repeated at most once for each path.
 */
export async function withPrivateCopies<Result>(
  { upstream, machine }: Workstation,
  { Project }: ProjectScope,
  attempt: (notices: readonly Notice[]) => Promise<Result>,
): Promise<Result> {
  // The members of a project share its containers, which must get the same data for every member.
  if (Project !== undefined) return await attempt([]);
  const notices = new Map<string, Notice>();
  for (;;) {
    try {
      return await attempt([...notices.values()]);
    } catch (error) {
      const { cause } = error as Error;
      if (!(cause instanceof SharedCopyError) || notices.has(cause.upload.real)) throw error;
      const { source, real, isFile, volume } = cause.upload;
      const Reason = (await observe(real, false)) === "tracked" ? "tracked" : "unknown";
      const path = {
        Source: source,
        Real: real,
        Kind: isFile ? "file" : "directory",
        Reason,
        IsPrivate: true,
      } as const;
      const json: ResolveRequest = { Machine: machine, Paths: [path] };
      await upstream.json("POST", UPLOAD_ROUTES.resolve, { json });
      const text = `${source} differs from the copy of another machine in the volume ${volume}, so it gets a copy of its own`;
      notices.set(real, { text });
    }
  }
}
