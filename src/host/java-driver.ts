// Locates the Java driver jars: in the published package, or in Maven's output in a checkout.
import { readdir } from "node:fs/promises";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "..", "..");
const SEARCH_DIRS = [join(ROOT, "dist", "java"), join(ROOT, "clients", "java", "target")];

/**
 * How the framework uses protobuf: as `com.google.protobuf` on its own class path, or as Mesos' shaded copy inside the
 * jar.
 */
export type JavaPackaging = "plain" | "shaded-protobuf";

/**
 * Returns the jar's path.
 * @throws Error with build instructions if it is missing
 */
export async function findJavaDriver(packaging: JavaPackaging): Promise<string> {
  const pattern =
    packaging === "plain" ? /^tepui-mesos-[\d.]+\.jar$/ : /^tepui-mesos-[\d.]+-shaded-protobuf\.jar$/;
  for (const dir of SEARCH_DIRS) {
    const names = await readdir(dir).catch(() => []);
    const found = names.find((name) => pattern.test(name));
    if (found !== undefined) return join(dir, found);
  }
  throw new Error(
    `the Java drivers have not been built here: run "npm run build:java" in ${ROOT}, which needs Maven and a JDK (apt-get install maven)`,
  );
}
