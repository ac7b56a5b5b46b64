// Bugs in the protocol of Ceph volumes.
import type { Edit, Mutant } from "../mutant.ts";

function editor(file: string): (old: string, replacement?: string) => Edit {
  return (old, replacement = "") => ({ file: `src/${file}.ts`, old, new: replacement });
}

function mutant(id: string, seed: number, why: string, ...edits: readonly Edit[]): Mutant {
  return { id, why, edits, world: "ceph", seed, ticks: 40_000 };
}

const takeover = editor("agents/volumes/rbd/takeover");
const holder = editor("agents/volumes/rbd/holder");
const CLAIM = "await takeover.claim(address)";
const FENCE_OTHERS = "for (const each of unfenced) await fence(takeover, each);";

export const CEPH_MUTANTS: readonly Mutant[] = [
  mutant(
    "69a",
    62,
    "The former holder is not fenced.",
    takeover("storage.fence(access, address)", "Promise.resolve()"),
  ),
  mutant(
    "69b",
    62,
    "An agent mounts without waiting for its compare-and-set.",
    takeover(CLAIM, "takeover.claim(address)"),
  ),
  mutant(
    "69c",
    284,
    "Only the holder in the log is fenced, even if the log was restored.",
    takeover(FENCE_OTHERS, "unfenced.length = 0;"),
  ),
  mutant(
    "69d",
    35,
    "A fence that fails is ignored.",
    takeover("throw new Error(`cannot fence", "new Error(`cannot fence"),
  ),
  mutant(
    "69e",
    60,
    "After a restore, the task of a former holder counts as a scale-up.",
    editor("frameworks/services/core/adoption/adopt")("usesCeph(spec.definition)", "false"),
  ),
  mutant(
    "70a",
    284,
    "The log alone decides whether an image is formatted.",
    takeover("!wasMounted(found)", "true"),
  ),
  mutant(
    "70b",
    334,
    "A client mounts although it attached before a fence.",
    takeover("unfenced.length > 0 || "),
  ),
  mutant(
    "70c",
    62,
    "An agent deletes an image that is no longer assigned to it.",
    holder(
      "this.#detached = address;",
      'if (this.#record.phase === "kept") await storage.remove(access, this.#image);',
    ),
  ),
  mutant(
    "71a",
    49,
    "An agent fences the image's clients before its compare-and-set.",
    takeover(
      "if (found === null || ",
      "for (const each of clientsOf(found)) if (each !== address) await fence(takeover, each);\nif (",
    ),
  ),
  mutant(
    "71b",
    62,
    "The next agent does not wait for a healthy holder's release.",
    holder("if (assignment.awaitsRelease && ", "if (false && "),
  ),
  mutant("72a", 120, "An interrupted format is not repeated.", takeover("formatter !== undefined || ")),
  mutant(
    "72b",
    49,
    "A holder does not notice that it is fenced.",
    holder("this.#options.storage.isFenced(access, address)", "Promise.resolve(false)"),
  ),
];
