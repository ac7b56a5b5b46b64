import type { Case } from "../case.ts";

export const cases: Case[] = [
  {
    name: "docker run prints both streams and passes on the exit code",
    script: `docker run --rm busybox sh -c 'echo out; echo err >&2; exit 3' 2> err; echo "exit $?"; cat err`,
  },
];
