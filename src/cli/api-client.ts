// GET and POST of JSON to masters, for the commands that look at a cluster. Tries each address until one answers.
import { setTimeout as sleep } from "node:timers/promises";
import { authorizationHeaders } from "../contract/authorization.ts";
import { requestCluster } from "../contract/cluster-request.ts";
import type { MasterStatus } from "./status.ts";

const ANSWER_TIMEOUT_MS = 5_000;
const HEDGE_MS = 500;
/** Of one that may be down, which is what is being looked at. */
const MEMBER_TIMEOUT_MS = 3_000;
const STATUS_PATH = "/tepui/v1/status";
const ANSWER_BYTES_MAX = 512 * 1024 * 1024;

/** @throws Denied, or Error that says which masters were asked and what to do */
export async function statusOfAny(masters: readonly string[]): Promise<MasterStatus> {
  /** Mostly the same goes for all of them. */
  const failures = new Map<string, string[]>();
  const done = new AbortController();
  const pending = new Set<Promise<MasterStatus | undefined>>();
  const attempt = (master: string): void => {
    const status = getJson(`http://${master}${STATUS_PATH}`, done.signal).then(
      (json) => json as MasterStatus,
      (error: unknown) => {
        if (error instanceof Denied) throw error;
        const reason = reasonWithout(master, error);
        failures.set(reason, [...(failures.get(reason) ?? []), master]);
        pending.delete(status);
        return undefined;
      },
    );
    pending.add(status);
  };
  try {
    for (const untried = [...masters]; untried.length + pending.size > 0; ) {
      const next = untried.shift();
      if (next !== undefined) attempt(next);
      // A machine that is down does not refuse the connection, so the next master is asked without waiting for the timeout.
      const hedge = untried.length === 0 ? [] : [sleep(HEDGE_MS, undefined, { ref: false })];
      const status = await Promise.race([...pending, ...hedge]);
      if (status !== undefined) return status;
    }
  } finally {
    done.abort();
  }
  const reasons = [...failures].map(([reason, asked]) => `${asked.join(", ")}: ${reason}`);
  throw new Error(`no master answers (${reasons.join("; ")}); give one with --master host:port`);
}

/** What was wrong, in words that name the master no more. */
function reasonWithout(master: string, error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const rest = message.replace(`http://${master}${STATUS_PATH}`, "").replace(` ${master}`, "");
  return rest.replace(/^:/, "").trim();
}

/** How a master sees itself; null if it does not answer. */
export async function statusOf(api: string): Promise<MasterStatus | null> {
  const answer = await ask(`http://${api}${STATUS_PATH}`, "GET", undefined, MEMBER_TIMEOUT_MS).catch(
    () => null,
  );
  return answer?.status === 200 ? (JSON.parse(answer.text) as MasterStatus) : null;
}

/** `host:port` of the leader's API, or null while there is none. */
export function leaderApi(status: MasterStatus): string | null {
  return status.leader?.apiAddress ?? null;
}

export async function getJson(url: string, signal?: AbortSignal): Promise<unknown> {
  return JSON.parse(await exchange(url, "GET", undefined, signal));
}

/** A call of the operator API on the leader. */
export async function operatorCall(
  leader: string,
  call: Readonly<Record<string, unknown>>,
): Promise<unknown> {
  return JSON.parse(await exchange(`http://${leader}/api/v1`, "POST", JSON.stringify(call)));
}

async function exchange(
  url: string,
  method: string,
  body: string | undefined,
  signal?: AbortSignal,
): Promise<string> {
  const answer = await ask(url, method, body, ANSWER_TIMEOUT_MS, authorizationHeaders(), signal);
  if (answer.status === 200) return answer.text;
  if (answer.status === 401 || answer.status === 403) throw new Denied(answer.text);
  throw new Error(`${url} answered ${answer.status} ${answer.text}`);
}

/** It is there, and does not do it for whoever calls; the message is its own. */
export class Denied extends Error {}

export interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Rejects if there is no answer, or none within `timeoutMs`. @param caller the header that says who calls */
export function ask(
  url: string,
  method: string,
  body: string | undefined,
  timeoutMs = ANSWER_TIMEOUT_MS,
  caller = authorizationHeaders(),
  signal?: AbortSignal,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const headers = {
      ...caller,
      ...(body === undefined ? {} : { "Content-Type": "application/json", Accept: "application/json" }),
    };
    // Unlike `setTimeout`, the option also covers the connect, which takes two minutes to fail if the machine is down.
    const outgoing = requestCluster(
      url,
      { method, headers, agent: false, timeout: timeoutMs, signal },
      (response) => {
        const parts: Buffer[] = [];
        let size = 0;
        response.on("data", (part: Buffer) => {
          size += part.length;
          if (size > ANSWER_BYTES_MAX) outgoing.destroy(new Error("the answer is too long"));
          else parts.push(part);
        });
        response.once("error", (error) => reject(new Error(`${url}: ${error.message}`)));
        response.once("end", () => {
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(parts).toString("utf8") });
        });
      },
    );
    outgoing.once("timeout", () => outgoing.destroy(new Error("no answer in time")));
    outgoing.once("error", (error) => reject(new Error(`${url}: ${error.message || "no connection"}`)));
    outgoing.end(body);
  });
}
