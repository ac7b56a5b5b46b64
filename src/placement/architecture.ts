// Tells from the attributes of an offer whether the agent's CPU can run a task's images.
import { ARCHITECTURE_ATTRIBUTE } from "../kernel/agents/architecture.ts";
import { hashText } from "../kernel/random.ts";
import type { TextAttribute } from "./attributes.ts";
import type { AgentRefusal } from "./refusal.ts";

/** The images of the offer's namespace that are built for other agents. It lists hashes, to keep offers small. */
const FOREIGN_IMAGES_ATTRIBUTE = "tepui.foreign-images";

/** @param references fully qualified, or digests */
export function foreignImagesAttribute(references: readonly string[]): TextAttribute {
  return { name: FOREIGN_IMAGES_ATTRIBUTE, text: `,${references.map(hashOf).join()},` };
}

export function checkArchitecture(
  images: readonly string[],
  attributes: readonly TextAttribute[],
): AgentRefusal | null {
  const textOf = (attribute: string) => attributes.findLast(({ name }) => name === attribute)?.text;
  const foreign = textOf(FOREIGN_IMAGES_ATTRIBUTE);
  const image = foreign && images.find((each) => foreign.includes(`,${hashOf(each)},`));
  return image ? { kind: "architecture", image, architecture: textOf(ARCHITECTURE_ATTRIBUTE) ?? "" } : null;
}

/** A digest takes precedence over the name before it. */
function hashOf(reference: string): string {
  return hashText(/sha256:[0-9a-f]{64}$/.exec(reference)?.[0] ?? reference).toString(36);
}
