// Maps each list query to its builder, shares builds between concurrent clients, and expires the builders' caches.
import type { Pieces } from "../../contract/composed.ts";
import type { Timer } from "../../kernel/ports.ts";
import type { Moment } from "../../state/checkpoint/moment.ts";
import type { ApiBasics } from "../basics.ts";
import type { Format } from "../http/formats.ts";
import { PAGES_KEPT_MS } from "../limits.ts";
import { LegacyState } from "../paths/state.ts";
import { StateSummary } from "../paths/summary.ts";
import type { OwnFacts } from "../types.ts";
import { Answers, type Built, type Pace, type Steps, type WatchedState } from "./answers.ts";
import { OperatorLists } from "./operator-lists.ts";
import type { ListQuestion } from "./questions.ts";
import { rolesAnswer } from "./roles-answer.ts";
import { tasksPage } from "./tasks-page.ts";

export interface ListsOptions extends Pick<ApiBasics, "clock" | "advertised" | "startedAt" | "flags"> {
  readonly master: WatchedState;
  readonly pace?: Pace;
  /** Returns the leader's details. Absent or null if this master is the leader. */
  leads?(): OwnFacts["advertised"] | null;
}

interface Keeping {
  forget(): void;
}

export class Lists {
  readonly #options: ListsOptions;
  readonly #answers: Answers;
  readonly #messages: Readonly<Record<Format, OperatorLists>> = {
    json: new OperatorLists("json"),
    protobuf: new OperatorLists("protobuf"),
  };
  readonly #legacy: LegacyState;
  readonly #summary = new StateSummary();
  /** The expiry timer of each cache. */
  readonly #keeping = new Map<Keeping, Timer>();

  constructor(options: ListsOptions) {
    this.#options = options;
    this.#answers = new Answers(options);
    this.#legacy = new LegacyState(options);
  }

  /** @returns the same promise for all clients that share a build; it resolves to null if the build is aborted */
  ask(question: ListQuestion): Promise<Built<Pieces> | null> {
    return this.#answers.ask(JSON.stringify(question), this.#builderOf(question));
  }

  /** Aborts all builds and clears the caches. */
  end(): void {
    this.#answers.abandon();
    for (const [kept, timer] of this.#keeping) {
      timer.cancel();
      kept.forget();
    }
    this.#keeping.clear();
  }

  #builderOf(question: ListQuestion): (moment: Moment) => Steps<Pieces> {
    switch (question.kind) {
      case "message": {
        const lists = this.#kept(this.#messages[question.format]);
        return (moment) => lists[question.name](moment);
      }
      case "state": {
        const legacy = this.#kept(this.#legacy);
        return (moment) => legacy.of(moment);
      }
      case "slaves":
      case "frameworks": {
        const legacy = this.#kept(this.#legacy);
        return (moment) => legacy[question.kind](moment, question.wanted);
      }
      case "summary": {
        const summary = this.#kept(this.#summary);
        const { host } = this.#options.advertised();
        return (moment) => summary.of(moment, host);
      }
      case "tasks":
        return (moment) => tasksPage(moment, question.asked);
      case "roles":
        return (moment) => rolesAnswer(moment, question.form);
    }
  }

  #kept<Kept extends Keeping>(kept: Kept): Kept {
    this.#keeping.get(kept)?.cancel();
    const end = (): void => {
      this.#keeping.delete(kept);
      kept.forget();
    };
    this.#keeping.set(kept, this.#options.clock.after(PAGES_KEPT_MS, end));
    return kept;
  }
}
