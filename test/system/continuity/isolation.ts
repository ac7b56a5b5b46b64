// Checks that no container reaches a container of the other namespace.
import { expect } from "vitest";
import type { Witness } from "./witnesses.ts";

const namespaceOf = ({ name }: Witness) => name.split("/")[0];

/**
 * Connects from the witnesses in `sources` to every witness of the other namespace.
 * @param rounds how often, a quarter of a second apart
 */
export async function expectIsolation(
  sources: readonly Witness[],
  witnesses: readonly Witness[],
  rounds = 1,
): Promise<void> {
  const attempts = sources.map(async (source) => {
    const targets = witnesses.filter((each) => namespaceOf(each) !== namespaceOf(source));
    const round = targets
      .map(({ address }) => `timeout 1 wget -qO- http://${address} 2> /dev/null &`)
      .join("\n");
    const reached = await source.run(`for i in $(seq ${rounds}); do\n${round}\nsleep 0.25; done; wait`);
    expect(reached, `what ${source.id} reached`).toBe("");
  });
  await Promise.all(attempts);
}
