// The parts of the API that the composition root and the simulator use.

export { createAccessGate } from "./access-gate.ts";
export { createApi } from "./api.ts";
export { parseWeights } from "./operator/weights.ts";
export { withRateLimits } from "./paced-gate.ts";
export type { SecretBox } from "./store/secrets.ts";
export type { Advertised, Api, ApiLimits, CertificateSigner } from "./types.ts";
export { warmUp } from "./warm-up.ts";
