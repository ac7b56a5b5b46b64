// Deletes conntrack entries. An entry keeps its NAT binding and its acceptance after the rules have changed.
import { runProgram } from "./programs.ts";

/** Never rejects: conntrack is optional, and its exit code is 1 if no flow matches. */
export async function deleteFlows(filter: readonly string[]): Promise<void> {
  await runProgram(["conntrack", "--delete", ...filter]).catch(() => undefined);
}

/** Call it before the address is released, so that the next container does not inherit the flows. */
export async function deleteFlowsOf(address: string): Promise<void> {
  await Promise.all(["--orig-src", "--reply-src"].map((option) => deleteFlows([option, address])));
}
