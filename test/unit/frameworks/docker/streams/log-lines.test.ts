// The lines of Docker's log do not depend on how the output is cut into chunks.
import { expect, test } from "vitest";
import { DOCKER_LOG_LINE_BYTES_MAX } from "../../../../../src/frameworks/docker/streams/limits.ts";
import { LineSplitter } from "../../../../../src/frameworks/docker/streams/log-lines.ts";
import { between, seededRandom } from "../../../../../src/kernel/random.ts";

const LONG = "x".repeat(DOCKER_LOG_LINE_BYTES_MAX);
const LINES = ["a\n", "\n", "é\r\n", `${LONG.slice(1)}\n`, LONG, LONG, "y\n", "unfinished"];

test.each([3, 1_000, 100_000])("splits chunks of up to %i bytes of two interleaved streams", (sizeMax) => {
  const random = seededRandom(sizeMax);
  const output = Buffer.from(LINES.join(""));
  const splitter = new LineSplitter();
  const batches = [];
  for (let at = 0; at < output.length;) {
    const bytes = output.subarray(at, at + between(random, 1, at < 20 ? sizeMax : Math.max(sizeMax, 1_000)));
    at += bytes.length;
    batches.push(
      splitter.push({ stream: "stdout", time: at, bytes }),
      splitter.push({ stream: "stderr", time: at, bytes }),
    );
  }
  const lines = [...batches.flat(), ...splitter.unfinished()];
  for (const name of ["stdout", "stderr"])
    expect(lines.filter(({ stream }) => stream === name).map(({ bytes }) => String(bytes))).toEqual(LINES);
});
