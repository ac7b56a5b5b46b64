import { join } from "node:path";
import type { Case } from "../case.ts";

const CLIENTS = join(import.meta.dirname, "../clients");
/** SDKs read the environment instead of a docker context. */
export const CONNECT = `[ -n "$DOCKER_HOST" ] || eval "$(tepui docker context --env)"`;

export const cases: Case[] = [
  { name: "docker-py", script: `${CONNECT}; $PYTHON -u ${CLIENTS}/docker_py.py` },
  { name: "dockerode", script: `${CONNECT}; $NODE ${CLIENTS}/dockerode.cjs` },
  { name: "Testcontainers for Python", script: `${CONNECT}; $PYTHON -u ${CLIENTS}/testcontainers_py.py` },
  { name: "Testcontainers for Node", script: `${CONNECT}; $NODE ${CLIENTS}/testcontainers.cjs` },
];
