// `tepui kubernetes-executor KIND`: the processes that agents run for a Kubernetes cluster.

import { PRIVATE_DIR_VARIABLE } from "../../../contract/executor-labels.ts";
import { relaxUmask } from "../../../files/umask.ts";
import { runExecutor } from "../../../frameworks/kubernetes/executors/run-executor.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { createLogger } from "../../../host/logging/pino-logger.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import type { Logger } from "../../../kernel/ports.ts";

const KINDS = new Map<string, (logger: Logger) => Promise<void>>([
  [
    "control-plane",
    async (logger) => {
      const { controlPlaneExecutor } = await import(
        "../../../frameworks/kubernetes/control-plane/executor.ts"
      );
      await runExecutor(controlPlaneExecutor, logger);
    },
  ],
  [
    "node",
    async (logger) => {
      const { nodeExecutor } = await import("../../../frameworks/kubernetes/node/executor.ts");
      await runExecutor(nodeExecutor, logger);
    },
  ],
  [
    "node-cleanup",
    async () => {
      const { cleanUpNode } = await import("../../../frameworks/kubernetes/node/host.ts");
      await cleanUpNode(
        assertDefined(process.env[PRIVATE_DIR_VARIABLE], `${PRIVATE_DIR_VARIABLE} is not set`),
      );
    },
  ],
]);

/** Exits explicitly, because watches and timers may still be open. */
export async function runKubernetesExecutor(kind = ""): Promise<never> {
  relaxUmask();
  const logger = await createLogger({ level: "info", name: kind, pretty: false });
  connections.configure({ logger });
  try {
    const run = KINDS.get(kind);
    if (run === undefined) throw new Error(`the kind must be one of ${[...KINDS.keys()].join(", ")}`);
    await run(logger);
    process.exit(EXIT.done);
  } catch (error) {
    logger.error("executor failed", { reason: errorMessage(error) });
    process.exit(EXIT.failed);
  }
}
