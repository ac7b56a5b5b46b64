// `npm run build:java`: tests and packages the Java drivers with Maven, into clients/java/target. Arguments are passed
// to Maven. `npm run build` includes the jars if they exist; nothing else needs Java.
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { writeJavaMessages } from "./java-messages.ts";

const dir = join(import.meta.dirname, "..", "clients", "java");
writeJavaMessages(join(dir, "src", "main", "proto"));
const { status, error } = spawnSync(
  "mvn",
  ["--batch-mode", "--no-transfer-progress", "package", ...process.argv.slice(2)],
  { cwd: dir, stdio: "inherit" },
);
if (error !== undefined) {
  process.stderr.write(`Cannot run Maven (${error.message}). Install Maven 3.10 and Java 25, or newer.\n`);
}
process.exit(status ?? 1);
