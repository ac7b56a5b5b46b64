// What turns leave behind: it is kept in their order, and only then do their actions leave and their callers get their answers.
import type { UserRequest } from "../../../kernel/user-request.ts";
import type { SchedulerAction } from "../../services/core/actions.ts";
import type { JobsPorts } from "./ports.ts";
import type { Turn } from "./turn.ts";

type Left = Pick<Turn, "kept" | "actions">;

interface Waiting extends Left {
  readonly request: UserRequest | undefined;
  readonly tell: () => void;
  readonly fail: (error: Error) => void;
}

export class Outbox {
  readonly #ports: Pick<JobsPorts, "keep" | "send">;
  #waiting: Waiting[] = [];
  #isKeeping = false;
  #isClosed = false;

  constructor(ports: Pick<JobsPorts, "keep" | "send">) {
    this.#ports = ports;
  }

  /** Also after something could not be kept: whoever is active next begins with what was. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** @returns the answer, when what the turn has left is kept */
  add<Answer>({ kept, actions }: Left, answer: Answer, request?: UserRequest): Promise<Answer> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ kept, actions, request, tell: () => resolve(answer), fail: reject });
      void this.#keepAll();
    });
  }

  /** Nothing leaves after it. */
  close(): void {
    this.#isClosed = true;
    for (const { fail } of this.#waiting.splice(0)) fail(notActive());
  }

  /** What comes while something is being written is written together after it. */
  async #keepAll(): Promise<void> {
    if (this.#isKeeping) return;
    this.#isKeeping = true;
    while (this.#waiting.length > 0) await this.#keep(this.#waiting.splice(0));
    this.#isKeeping = false;
  }

  async #keep(batch: readonly Waiting[]): Promise<void> {
    const turns = batch.map(({ kept }) => kept).filter((kept) => kept.length > 0);
    const requests = batch.flatMap(({ kept, request }) => (kept.length > 0 ? (request ?? []) : []));
    try {
      if (turns.length > 0) await this.#ports.keep(turns, requests);
      if (this.#isClosed) throw notActive();
      for (const action of together(batch.flatMap(({ actions }) => actions))) this.#ports.send(action);
      for (const { tell } of batch) tell();
    } catch (error) {
      this.close();
      for (const { fail } of batch) fail(error instanceof Error ? error : new Error(String(error)));
    }
  }
}

export function notActive(): Error {
  return new Error("the jobs are not active here any more");
}

/** One revive does for many runs, and what is asked for last holds. */
function together(actions: readonly SchedulerAction[]): readonly SchedulerAction[] {
  const last = actions.findLast(({ kind }) => kind === "revive" || kind === "suppress");
  const others = actions.filter(({ kind }) => kind !== "revive" && kind !== "suppress");
  return last === undefined ? others : [...others, last];
}
