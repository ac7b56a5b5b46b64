// An emulated agent to and from which volumes can move. It passes every admission check at once.
import type { MasterFrame } from "../../src/agents/supervisor/effects.ts";
import type { RegisterAgent } from "../../src/contract/agent-protocol.ts";
import { EmulatedAgent } from "../fleet/agents.ts";

export class VolumeAgent extends EmulatedAgent {
  protected override registration(): RegisterAgent {
    return { ...super.registration(), movesVolumes: true };
  }

  protected override onFrame(frame: MasterFrame): void {
    if (frame.kind === "admission-query")
      this.link.send({ kind: "admission-result", id: frame.id, status: "passed", reason: "" });
    super.onFrame(frame);
  }
}
