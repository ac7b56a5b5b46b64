// Reads a build's context after the builder's agent has validated and extracted it.
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { EngineError, hasStatus, invalid } from "../http/errors.ts";
import type { Builder } from "./builder.ts";
import { DOCKERFILE_BYTES_MAX } from "./limits.ts";
import { CONTEXT_DIRECTORY } from "./script.ts";

/** Clients add a Dockerfile from outside the context under a random name, which they list in .dockerignore. */
const RANDOM_DOCKERFILE = /\.dockerfile\.[0-9a-f]{20}/;

export interface ContextSummary {
  /** Covers names, types, modes and contents. As in Docker, times and owners do not matter. */
  readonly digest: string;
  readonly hasIgnoreFile: boolean;
}

export async function readDockerfile(builder: Builder, name: string | undefined): Promise<string> {
  for (const candidate of name === undefined || name === "Dockerfile"
    ? ["Dockerfile", "dockerfile"]
    : [name]) {
    const path = await locate(builder, `${CONTEXT_DIRECTORY}/${candidate}`);
    if (path === undefined) continue;
    for await (const entry of builder.read(path)) {
      if (entry.type !== "File") break;
      if (entry.size > DOCKERFILE_BYTES_MAX)
        throw new EngineError(
          413,
          `the Dockerfile is larger than ${DOCKERFILE_BYTES_MAX} bytes (DOCKERFILE_BYTES_MAX)`,
        );
      const text = (await buffer(entry.content)).toString();
      if (text.trim() === "") throw invalid(`the Dockerfile (${candidate}) cannot be empty`);
      return text;
    }
  }
  throw invalid(`Cannot locate specified Dockerfile: ${name ?? "Dockerfile"}`);
}

/** Follows symlinks. @returns undefined unless the file exists within the context */
async function locate(builder: Builder, path: string): Promise<string | undefined> {
  try {
    const target = (await builder.stat(path)).linkTarget || path;
    return target.startsWith(`${CONTEXT_DIRECTORY}/`) && (await builder.stat(target)) ? target : undefined;
  } catch (error) {
    if (hasStatus(error, 404)) return undefined;
    throw error;
  }
}

export async function summarizeContext(builder: Builder): Promise<ContextSummary> {
  // A sum does not depend on the order in which the agent lists a directory.
  let sum = 0n;
  let hasIgnoreFile = false;
  for await (const entry of builder.read(CONTEXT_DIRECTORY)) {
    const path = entry.path.slice(entry.path.indexOf("/") + 1);
    const hash = createHash("sha256").update(JSON.stringify([path, entry.type, entry.mode, entry.linkpath]));
    const isIgnoreFile = path === ".dockerignore";
    for await (const chunk of entry.content)
      hash.update(isIgnoreFile ? Buffer.from(chunk).toString().replace(RANDOM_DOCKERFILE, "") : chunk);
    if (path.replace(RANDOM_DOCKERFILE, "") !== "") sum += BigInt(`0x${hash.digest("hex")}`);
    hasIgnoreFile ||= isIgnoreFile;
  }
  return { digest: sum.toString(16), hasIgnoreFile };
}
