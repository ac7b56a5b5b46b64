// Compiles the OpenTelemetry Collector, for which neither Debian nor conda-forge has a package. That takes minutes, so
// scripts/test-programs.ts does it beforehand.
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { cached } from "../../../support/cache.ts";

const GO_MOD = `module otelcol

go 1.27

require (
	github.com/open-telemetry/opentelemetry-collector-contrib/exporter/fileexporter v0.165.0
	github.com/open-telemetry/opentelemetry-collector-contrib/processor/transformprocessor v0.165.0
	go.opentelemetry.io/collector/confmap/provider/fileprovider v1.71.0
	go.opentelemetry.io/collector/otelcol v0.165.0
	go.opentelemetry.io/collector/receiver/otlpreceiver v0.165.0
)
`;

/** Returns the program's path. */
export async function ensureCollector(): Promise<string> {
  const main = await readFile(new URL("./main.go", import.meta.url), "utf8");
  const directory = await cached("otelcol", [GO_MOD, main], async (cwd) => {
    await writeFile(join(cwd, "go.mod"), GO_MOD);
    await writeFile(join(cwd, "main.go"), main);
    const env = { ...process.env, CGO_ENABLED: "0" };
    await promisify(execFile)("go", ["build", "-mod=mod", "-ldflags", "-s -w"], { cwd, env });
  });
  return join(directory, "otelcol");
}
