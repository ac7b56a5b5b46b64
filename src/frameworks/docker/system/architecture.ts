// The CPU architecture that the engine reports. If the agents differ, it pulls and builds for this one by default.
import { ociArchitecture } from "../../../kernel/agents/architecture.ts";

export const ARCHITECTURE = ociArchitecture(process.arch);
