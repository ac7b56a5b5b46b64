// The parts of the API that the composition root and the simulator use.

export { createApi } from "./api.ts";
export { createAccessGate } from "./auth/access-gate.ts";
export { type AgentLink, AgentLinks } from "./network/agent-links.ts";
export { parseWeights } from "./operator/weights.ts";
export type { SecretBox } from "./store/secrets.ts";
export type { Advertised, Api, ApiLimits, CertificateSigner } from "./types.ts";
export { warmUp } from "./warm-up.ts";
