// Tests containerd, its disk, the shim and runc without an image.
import type { Clock } from "../../../kernel/ports.ts";
import { type ContainerSpec, RuntimeFailure } from "../../runtime.ts";
import { startContainer, temporaryRoot } from "./containers.ts";
import type { ReadyImage } from "./images/image-store.ts";
import type { Session } from "./session.ts";

const EMPTY_IMAGE: ReadyImage = {
  name: "scratch",
  digest: "",
  snapshot: "",
  settings: {
    env: [],
    user: "",
    entrypoint: [],
    command: [],
    workingDir: "",
    stopSignal: "",
    volumes: [],
    healthCheck: undefined,
  },
};

/** runc looks for the command last, so its absence shows that all else has worked. */
export async function startWithoutImage(session: Session, spec: ContainerSpec, clock: Clock): Promise<void> {
  const root = await temporaryRoot(session, spec.id, EMPTY_IMAGE);
  try {
    await startContainer(session, spec, root, { clock, withoutSlot: (work) => work() });
  } catch (error) {
    if (!(error instanceof RuntimeFailure && error.code === "command-not-found")) throw error;
  }
}
