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
    355,
    "The former holder is not fenced.",
    takeover("storage.fence(access, address)", "Promise.resolve()"),
  ),
  mutant(
    "69b",
    355,
    "An agent mounts without waiting for its compare-and-set.",
    takeover(CLAIM, "takeover.claim(address)"),
  ),
  mutant(
    "69c",
    355,
    "Only the holder in the log is fenced, even if the log was restored.",
    takeover(FENCE_OTHERS, "unfenced.length = 0;"),
  ),
  mutant(
    "69d",
    44,
    "A fence that fails is ignored.",
    takeover("throw new Error(`cannot fence", "new Error(`cannot fence"),
  ),
  mutant(
    "69e",
    76,
    "After a restore, the task of a former holder counts as a scale-up.",
    editor("frameworks/services/core/adoption/adopt")("usesCeph(spec.definition)", "false"),
  ),
  mutant(
    "70a",
    23,
    "The log alone decides whether an image is formatted.",
    takeover("!wasMounted(found)", "true"),
  ),
  mutant(
    "70b",
    429,
    "A client mounts although it attached before a fence.",
    takeover("unfenced.length > 0 || "),
  ),
  mutant(
    "70c",
    64,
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
    64,
    "The next agent does not wait for a healthy holder's release.",
    holder("if (assignment.awaitsRelease && ", "if (false && "),
  ),
  mutant(
    "71c",
    114,
    "A stalled volume moves although no other agent reaches Ceph.",
    editor("api/ceph/failovers")('space === undefined || space === "full"', "false"),
  ),
  mutant("72a", 150, "An interrupted format is not repeated.", takeover("formatter !== undefined || ")),
  mutant(
    "72b",
    71,
    "A holder does not notice that it is fenced.",
    holder("this.#options.storage.isFenced(access, address)", "Promise.resolve(false)"),
  ),
  mutant(
    "72c",
    1,
    "A failover waits for a task that is blocked in the kernel.",
    holder('this.#change("blocked")', "null"),
  ),
];
