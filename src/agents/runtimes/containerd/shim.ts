// Queries a container's shim directly over its ttrpc socket. The shim holds the exit status while containerd is down,
// and containerd 1.7 and later removes the shims of stopped containers when it restarts.
import { access, readFile, readlink } from "node:fs/promises";
import { connect } from "node:net";
import { delay } from "../../../kernel/concurrency/timers.ts";
import type { Clock } from "../../../kernel/ports.ts";
import { succeeds } from "../../expected-errors.ts";
import {
  SETTLE_POLL_MS,
  SETTLE_ROUNDS,
  SHIM_REQUEST_TIMEOUT_MS,
  SHIM_RESPONSE_BYTES_MAX,
} from "../limits.ts";
import { processIds, sendSignal } from "../proc.ts";
import type { Codec } from "./client/codec.ts";
import type { TaskProcess } from "./client/methods.ts";

/** The ttrpc frame header: payload length, stream ID (odd for the client), type and flags. */
const HEADER_BYTES = 10;
const REQUEST = 1;
/** Both versions use the same messages. containerd 2 uses v3. */
const SERVICES = ["containerd.task.v2.Task", "containerd.task.v3.Task"];

interface ShimResponse {
  readonly status: { readonly code: number } | null;
  readonly payload: Uint8Array;
}

/**
 * The shim's working directory is the container's bundle. The address is in `address`, or in `bootstrap.json` with
 * containerd 2.
 */
async function addressOf(shim: number): Promise<string | undefined> {
  const [address, bootstrap] = await Promise.all(
    ["address", "bootstrap.json"].map((name) =>
      readFile(`/proc/${shim}/cwd/${name}`, "utf8").catch(() => ""),
    ),
  );
  return /unix:\/\/(\/[^"\s]+)/.exec(`${address} ${bootstrap}`)?.[1];
}

/**
 * Kills the shims of containers that never started. If a client dies during a launch, the shim hangs without responding
 * and containerd waits for it forever.
 * @returns resolves when their mounts have been removed too
 */
export async function killShims(ids: ReadonlySet<string>, clock: Clock): Promise<void> {
  const shims = [...(await runningShims())].filter(([id]) => ids.has(id));
  await Promise.all(shims.map(([, pid]) => killShim(pid, clock)));
}

/** Shim PIDs by container ID. */
export async function runningShims(): Promise<ReadonlyMap<string, number>> {
  const found = (await processIds()).map(async (pid) => {
    const argv = (await readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")).split("\0");
    const isShim = argv[0]?.includes("containerd-shim") === true;
    return isShim ? ([[argv[argv.indexOf("-id") + 1] ?? "", pid]] as const) : [];
  });
  return new Map((await Promise.all(found)).flat());
}

async function killShim(pid: number, clock: Clock): Promise<void> {
  const bundle = await readlink(`/proc/${pid}/cwd`).catch(() => "");
  sendSignal([pid], "SIGKILL");
  for (let round = 0; round < SETTLE_ROUNDS && (await succeeds(access(bundle))); round++)
    await delay(clock, SETTLE_POLL_MS);
}

/**
 * Returns the task state from the shim, or undefined if the shim does not respond.
 * @param shim the shim's PID
 */
export async function queryShim(
  { encode, decode }: Codec,
  shim: number,
  id: string,
): Promise<Pick<TaskProcess, "status" | "exitStatus"> | undefined> {
  const address = await addressOf(shim);
  if (address === undefined) return undefined;
  for (const service of SERVICES) {
    const payload = encode("GetTaskRequest", { containerId: id });
    const request = encode("ShimRequest", { service, method: "State", payload });
    const bytes = await exchange(address, request).catch(() => undefined);
    if (bytes === undefined) return undefined;
    const response = decode<ShimResponse>("ShimResponse", bytes);
    if ((response.status?.code ?? 0) === 0) return decode("ShimState", response.payload);
  }
  return undefined;
}

function exchange(address: string, request: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const socket = connect(address);
    const chunks: Buffer[] = [];
    socket.setTimeout(SHIM_REQUEST_TIMEOUT_MS, () =>
      socket.destroy(new Error("the request to the shim timed out")),
    );
    socket.on("error", reject);
    socket.on("close", () => reject(new Error("the shim closed the connection")));
    socket.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      const bytes = Buffer.concat(chunks);
      const length = bytes.length < HEADER_BYTES ? 0 : bytes.readUInt32BE(0);
      if (length > SHIM_RESPONSE_BYTES_MAX) socket.destroy(new Error("the shim's response is too large"));
      else if (length > 0 && bytes.length >= HEADER_BYTES + length) {
        resolve(bytes.subarray(HEADER_BYTES, HEADER_BYTES + length));
        socket.destroy();
      }
    });
    socket.write(Buffer.concat([header(request.length), request]));
  });
}

function header(length: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES);
  bytes.writeUInt32BE(length, 0);
  bytes.writeUInt32BE(1, 4);
  bytes.writeUInt8(REQUEST, 8);
  return bytes;
}
